package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecoveryRestoresOverlay has the survivor and a rejoined manager start without overlay networks.
// The real fault is random, so the test occupies their port 7946/udp until the restart, and dockerd
// then closes the TCP port too. On the third manager a firewall rejects the port, which is no reason
// for a restart. There is no autolock, because each unlock may cause the real fault and use up the
// restarts.
func TestRecoveryRestoresOverlay(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openOnly, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		app := f.deployApplication("m1", "m1", "db", "server", "client")
		agents := f.agents()
		agents.configure("  []\n")
		agents.startAgent("m2")
		f.awaitLogs()
		others := f.others("m1")
		f.kill(f.managers()...)
		held := map[string]net.PacketConn{"m1": f.holdGossipPort("m1"), "m2": f.holdGossipPort("m2")}
		firewall := []string{"INPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT"}
		f.filter("m3", append([]string{"-A"}, firewall...)...)
		f.start("m1")
		c.method = "rebuild"
		flags := f.recoverFlags(c, others)
		token := f.plan("m1", flags).Token

		restarted := f.runAndFreePorts(held, append([]string{"recover", "run", "--confirm", token}, flags...))
		if !slices.Equal(restarted, []string{"m1", "m2"}) {
			t.Errorf("restarted: %v", restarted)
		}
		f.filter("m3", append([]string{"-D"}, firewall...)...)
		app.wantData("m1")
		for name := range held {
			f.waitFor("the client on "+name+" to reach the server", func() bool { return app.callServer(name) != "" })
		}
	})
}

// TestOverlayAndPathsOverSSH has no agents, as in the README's recovery.
func TestOverlayAndPathsOverSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3})
	app := f.deployApplication("m1", "m2", "panel", "server", "client")
	f.awaitLogs()
	f.kill("m2", "m3")
	f.sshKeys()
	f.sshd("m2", filepath.Dir(exe))
	f.env = append(f.env, "PATH="+f.dir+":"+os.Getenv("PATH"))
	flags := append(f.managerFlags([]string{"m3"}), "--manager", fmt.Sprintf("m2=ssh://root@%s", f.node("m2").Address), "--fenced", "m2,m3")

	f.check(os.Rename(app.dir, app.dir+".away"))
	f.wantPrinted("m1", recoverPlan(flags), "missing   on m2: path "+app.dir+" (service panel)", "HELD      service panel")
	f.check(os.Rename(app.dir+".away", app.dir))
	if plan := f.on("m1", recoverPlan(flags)...); strings.Contains(plan, "on m2: path") {
		t.Errorf("the path is back:\n%s", plan)
	}

	held := map[string]net.PacketConn{"m2": f.holdGossipPort("m2")}
	if restarted := f.runAndFreePorts(held, recoverRun(f.plan("m1", flags).Token, flags)); !slices.Contains(restarted, "m2") {
		t.Errorf("restarted: %v", restarted)
	}
	app.wantData("m1")
}

func (f *fixture) holdGossipPort(node string) (conn net.PacketConn) {
	f.waitFor("port 7946 of "+node, func() bool {
		return lab.InNetwork(f.node(node).NetNS(), func() (err error) {
			conn, err = net.ListenPacket("udp4", ":7946")
			return err
		}) == nil
	})
	f.Cleanup(func() { conn.Close() })
	return conn
}

// runAndFreePorts runs swarmdr on m1, and frees the port of each host whose restart it
// announces. It returns those hosts.
func (f *fixture) runAndFreePorts(held map[string]net.PacketConn, args []string) (restarted []string) {
	f.recoverStarting("m1", args, func(line string) {
		for _, name := range f.managers() {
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
