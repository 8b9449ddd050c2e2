package recovery_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecoveryRestoresOverlay has the survivor and a rejoined manager start without overlay networks.
// The real fault is random, so the test occupies their port 7946/udp until the restart, and dockerd
// then closes the TCP port too. On the third manager a firewall rejects the port, which is no reason
// for a restart. There is no autolock, because each unlock may cause the real fault and use up the
// restarts. The survivor also has a leftover VXLAN device, beside one that is not dockerd's.
func TestRecoveryRestoresOverlay(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		app := f.DeployApplication("m1", "m1", "db", "server", "client")
		agents := f.Agents()
		agents.Configure("  []\n")
		agents.StartAgent("m2")
		f.AwaitLogs()
		others := f.Others("m1")
		f.Kill(f.Managers()...)
		held := map[string]net.PacketConn{"m1": holdGossipPort(f, "m1"), "m2": holdGossipPort(f, "m2")}
		firewall := []string{"INPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT"}
		f.Filter("m3", append([]string{"-A"}, firewall...)...)
		f.Start("m1")
		f.Succeed("m1", "ip link add vx-001388-abcde type vxlan id 5000 dstport 4789 && ip link add vx-own type vxlan id 5001 dstport 4789")
		c.Method = "rebuild"
		flags := f.RecoverFlags(c, others)
		token := f.Plan("m1", flags).Token

		restarted := runAndFreePorts(f, held, append([]string{"recover", "run", "--confirm", token}, flags...))
		if !slices.Equal(restarted, []string{"m1", "m2"}) {
			t.Errorf("restarted: %v", restarted)
		}
		f.Succeed("m1", "! ip link show vx-001388-abcde && ip link show vx-own")
		f.Filter("m3", append([]string{"-D"}, firewall...)...)
		app.WantData("m1")
		for name := range held {
			f.WaitFor("the client on "+name+" to reach the server", func() bool { return app.CallServer(name) != "" })
		}
	})
}

// TestOverlayAndPathsOverSSH has no agents, as in the README's recovery.
func TestOverlayAndPathsOverSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3})
	app := f.DeployApplication("m1", "m2", "panel", "server", "client")
	f.AwaitLogs()
	f.Kill("m2", "m3")
	f.SSHKeys()
	f.StartSSHD("m2", filepath.Dir(e2e.Exe))
	f.Env = append(f.Env, "PATH="+f.Dir+":"+os.Getenv("PATH"))
	flags := append(f.ManagerFlags([]string{"m3"}), "--manager", fmt.Sprintf("m2=ssh://root@%s", f.Node("m2").Address), "--fenced", "m2,m3")

	f.Check(os.Rename(app.Dir, app.Dir+".away"))
	f.WantPrinted("m1", e2e.VerbosePlan(flags), "Missing ", "on m2: path "+app.Dir+" (service panel)", "service panel does not start without")
	f.Check(os.Rename(app.Dir+".away", app.Dir))
	if plan := f.On("m1", e2e.VerbosePlan(flags)...); strings.Contains(plan, "on m2: path") {
		t.Errorf("the path is back:\n%s", plan)
	}

	held := map[string]net.PacketConn{"m2": holdGossipPort(f, "m2")}
	if restarted := runAndFreePorts(f, held, e2e.RecoverRun(f.Plan("m1", flags).Token, flags)); !slices.Contains(restarted, "m2") {
		t.Errorf("restarted: %v", restarted)
	}
	app.WantData("m1")
}

// TestRejoinWithOldGossip has a manager whose dockerd has not closed its gossip when it left the swarm. Through
// ssh, the run restarts that dockerd. Through a socket it cannot, and the test follows its advice.
func TestRejoinWithOldGossip(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, way := range []string{"ssh", "socket"} {
		t.Run(way, func(t *testing.T) {
			f := e2e.NewFixture(t, lab.Options{Managers: 3})
			app := f.DeployApplication("m1", "m1", "db", "server", "client")
			f.AwaitLogs()
			f.Stop("m1") // as in a recovery; otherwise the old gossip could later announce the old m1 to the new one
			f.LeaveWithOldGossip("m2")
			f.Leave("m3")
			f.Start("m1")
			if way == "socket" {
				f.BringBack("m1", f.ManagerFlags(f.Others("m1")), nil)
			} else {
				f.SSHKeys()
				f.StartSSHD("m2", filepath.Dir(e2e.Exe))
				f.Env = append(f.Env, "PATH="+f.Dir+":"+os.Getenv("PATH"))
				flags := append(f.ManagerFlags([]string{"m3"}), "--manager", fmt.Sprintf("m2=ssh://root@%s", f.Node("m2").Address))
				f.On("m1", e2e.RecoverRun(f.Plan("m1", flags).Token, flags)...)
			}
			app.WantData("m1")
			f.WaitFor("the client on m2 to reach the server", func() bool { return app.CallServer("m2") != "" })

			pid := f.Node("m2").PID()
			out, _, _ := f.Try("m2", "agent", "query", "restart")
			if !strings.Contains(out, "the port is open") || f.Node("m2").PID() != pid {
				t.Errorf("the repaired manager has not refused another restart: %s", out)
			}
		})
	}
}

func holdGossipPort(f *e2e.Fixture, node string) (conn net.PacketConn) {
	f.WaitFor("port 7946 of "+node, func() bool {
		return lab.InNetwork(f.Node(node).NetNS(), func() (err error) {
			conn, err = net.ListenPacket("udp4", ":7946")
			return err
		}) == nil
	})
	f.Cleanup(func() { conn.Close() })
	return conn
}

// runAndFreePorts runs swarmdr on m1, and frees the port of each host whose restart it
// announces. It returns those hosts.
func runAndFreePorts(f *e2e.Fixture, held map[string]net.PacketConn, args []string) (restarted []string) {
	recoverStarting(f, "m1", args, func(line string) {
		for _, name := range f.Managers() {
			if !strings.Contains(line, name+" has no overlay networks") {
				continue
			}
			restarted = append(restarted, name)
			if conn := held[name]; conn != nil {
				conn.Close()
			}
		}
	})
	slices.Sort(restarted)
	return slices.Compact(restarted)
}
