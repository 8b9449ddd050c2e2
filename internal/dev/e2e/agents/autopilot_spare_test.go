package agents_test

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// awaitSpareState waits until the status on m1 lists a host as a spare, with words in its state.
func awaitSpareState(p *e2e.Piloted, name string, fit bool, words string) *membership.Status {
	p.Helper()
	return p.AwaitStatus("m1", "the spare "+name+": "+words, func(s *membership.Status) bool {
		return slices.ContainsFunc(s.Members, func(m membership.Member) bool {
			return m.Hostname == name && m.Role == membership.RoleSpare && m.Eligible == fit && strings.Contains(m.State, words)
		})
	})
}

// TestAutopilotSpareAddress has a spare that advertises another address than the one from which
// it connects. First that address is closed. Then it lets the short connection of the check pass,
// but no TLS, so that the promotion fails.
func TestAutopilotSpareAddress(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) { // autolock is irrelevant
		f := e2e.NewFixture(t, c.Lab(3, 1))
		advertised := rejoinWithSecondAddress(f, "w1")
		port := []string{"INPUT", "-d", advertised, "-p", "tcp", "--dport", "2377"}
		f.Filter("w1", slices.Concat([]string{"-A"}, port, []string{"-m", "length", "--length", "150:", "-j", "DROP"})...)
		f.Filter("w1", slices.Concat([]string{"-A"}, port, []string{"-j", "DROP"})...)
		p := f.WithSpares(e2e.BriskPilot)
		p.StartAgent(p.Hosts...)
		p.Succeed("m1", "docker service create --detach --no-resolve-image --name app --constraint node.hostname==w1 "+lab.TaskImage)
		awaitSpareState(p, "w1", false, "the node advertises "+advertised+":2377")

		running := func() []string {
			return strings.Fields(p.Succeed("w1", "docker ps --format '{{.Names}}'"))
		}
		p.WaitFor("the task runs", func() bool { return len(running()) == 1 })
		old := running()[0]
		// If dockerd hangs when it leaves, its restart ends the real task. This imitation survives that.
		p.Succeed("w1", "docker run --detach --network none --restart always "+taskFlags("left", p.NodeID("w1"))+lab.TaskImage)

		p.Filter("w1", slices.Concat([]string{"-D"}, port, []string{"-j", "DROP"})...)
		awaitSpareState(p, "w1", true, "")
		loseHost(p, "m3")
		p.AwaitDone("m1", membership.Evict)
		p.AwaitDone("m1", membership.Adopt)
		p.WaitFor("a new task runs", func() bool {
			return slices.ContainsFunc(running(), func(name string) bool { return name != old && name != "left" })
		})
		if all := running(); len(all) != 1 {
			t.Errorf("w1 runs %v, want only the new task", all)
		}

		p.Filter("w1", "-F", "INPUT")
		if done := awaitSpareState(p, "w1", false, "swarmdr.ineligible").Journal.Done; done[membership.Evict] != 1 {
			t.Errorf("the steps are %v, want one eviction", done)
		}
		p.On("m1", "autopilot", "pause", "1h")
		p.Succeed("m1", "docker node update --label-rm swarmdr.ineligible w1")
		awaitSpareState(p, "w1", true, "")
	})
}

// taskFlags makes a container look like a task's container on a node.
func taskFlags(name, nodeID string) string {
	return "--name " + name + " --label com.docker.swarm.task.name=" + name + " --label com.docker.swarm.node.id=" + nodeID + " "
}

func TestOnlyOldTaskContainersAreRemoved(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) { // autolock is irrelevant
		f := e2e.NewFixture(t, c.Lab(1, 0))
		for _, line := range []string{
			"docker run --detach --network none --volume /data " + taskFlags("running", "old") + lab.TaskImage,
			"docker create " + taskFlags("stopped", "old") + lab.TaskImage,
			"docker create " + taskFlags("other", "new") + lab.TaskImage,
			"docker commit stopped copy && docker create --name own copy", // it inherits the labels
		} {
			f.Succeed("m1", line)
		}
		api, err := engine.Connect(f.Node("m1").DockerHost(), engine.Options{})
		f.Check(err)
		defer api.Close()
		f.Check(api.RemoveTaskContainers(t.Context(), "old"))
		if left := f.Succeed("m1", "docker ps --all --format '{{.Names}}' | sort; docker volume ls --quiet | wc -l"); left != "other\nown\n1\n" {
			t.Errorf("the containers and the number of volumes are %q, want other, own and 1", left)
		}
	})
}

// rejoinWithSecondAddress gives a worker a second address, and has it join again advertising that.
func rejoinWithSecondAddress(f *e2e.Fixture, name string) (advertised string) {
	f.Helper()
	second := f.Node(name).Address.As4()
	second[3] = 201
	advertised = netip.AddrFrom4(second).String()
	id := f.NodeID(name)
	f.Leave(name)
	f.Succeed("m1", "docker node rm --force "+id)
	f.Succeed(name, "ip addr add "+advertised+"/24 dev $(ip -4 -o addr show scope global | awk '{print $2; exit}')")
	cluster, err := f.Client("m1").SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.Check(err)
	_, err = f.Client(name).SwarmJoin(f.Context(), client.SwarmJoinOptions{
		RemoteAddrs: []string{f.Node("m1").Address.String()}, JoinToken: cluster.Swarm.JoinTokens.Worker,
		ListenAddr: "0.0.0.0:2377", AdvertiseAddr: advertised,
	})
	f.Check(err)
	f.WaitFor(name+" is ready", func() bool {
		return slices.ContainsFunc(f.Nodes("m1"), func(n swarm.Node) bool {
			return n.Description.Hostname == name && n.Status.State == swarm.NodeStateReady
		})
	})
	return advertised
}

// TestAutopilotMissedRotation rotates the unlock key while a replaced manager is unreachable. The host
// returns with the old key, the new key, or both.
func TestAutopilotMissedRotation(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for name, comeBack := range map[string]func(p *e2e.Piloted, keyFile string, current unlock.Key){
		"old key": func(p *e2e.Piloted, keyFile string, current unlock.Key) {
			p.EndAgent("m3", syscall.SIGKILL)
			bootHost(p, "m3")
			awaitSpareState(p, "m3", false, "docker swarm unlock-key")
			p.Write(keyFile, current.Reveal())
		},
		"both keys": func(p *e2e.Piloted, keyFile string, current unlock.Key) {
			p.EndAgent("m3", syscall.SIGKILL)
			_, err := keyring.Replace(keyFile, current)
			p.Check(err)
			bootHost(p, "m3")
		},
		"new key": func(p *e2e.Piloted, keyFile string, current unlock.Key) { // only an agent that kept running can still authenticate
			p.Write(keyFile, current.Reveal())
			p.Check(p.Lab.Heal("m3"))
			p.Start("m3")
		},
	} {
		t.Run(name, func(t *testing.T) {
			e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, func(t *testing.T, c e2e.SwarmCase) {
				p := e2e.NewFixture(t, c.Lab(3, 1)).WithSpares(e2e.BriskPilot)
				keyFile, config := filepath.Join(p.Dir, "m3.key"), p.Node("m3").ConfigFile()
				p.Write(keyFile, p.UnlockKey())
				p.Write(config, strings.Replace(p.Read(config), p.Lab.UnlockKeyFile(), keyFile, 1))
				p.StartAgent(p.Hosts...)
				awaitSpareState(p, "w1", true, "")
				p.Check(p.Lab.Partition("m3"))
				p.Kill("m3")
				p.Lost["m3"] = true
				p.AwaitDone("m1", membership.Remove)

				p.Succeed("m1", "docker swarm unlock-key --rotate --quiet > /dev/null && docker swarm unlock-key --quiet > "+p.Lab.UnlockKeyFile())
				current, err := unlock.ParseKey(p.UnlockKey())
				p.Check(err)
				comeBack(p, keyFile, current)
				awaitSpareState(p, "m3", true, "")
			})
		})
	}
}

// TestForcedClusterShowsWithoutKey checks the two signs of a forced cluster that a manager can read
// without decrypting its log.
func TestForcedClusterShowsWithoutKey(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) { // --force-new-cluster fails on a locked manager
		f := e2e.NewFixture(t, c.Lab(2, 0))
		f.Secrets("m1", "before", 1)
		f.AwaitLogs()
		shows := func(name string, forced bool, managers int) bool {
			log, err := raftlog.Open(os.DirFS(f.Node(name).SwarmDir()), nil)
			known, _ := recovery.ReadRemotes(f.Node(name).SwarmDir())
			return err == nil && log.MayBeForced() == forced && len(known) == managers
		}
		f.WaitFor("neither manager looks forced", func() bool { return shows("m1", false, 2) && shows("m2", false, 2) })
		f.Check(f.Lab.Partition("m2"))
		_, err := f.Client("m2").SwarmInit(t.Context(), client.SwarmInitOptions{
			ForceNewCluster: true, ListenAddr: "0.0.0.0:2377", AdvertiseAddr: f.Node("m2").Address.String(),
		})
		f.Check(err)
		f.WaitFor("m2 looks forced", func() bool { return shows("m2", true, 1) })
	})
}
