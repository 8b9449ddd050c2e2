package e2e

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
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// awaitSpareState waits until the status on m1 lists a host as a spare, with words in its state.
func (p *piloted) awaitSpareState(name string, fit bool, words string) *membership.Status {
	p.Helper()
	return p.awaitStatus("m1", "the spare "+name+": "+words, func(s *membership.Status) bool {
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
	onSwarms(t, installedFirst(t), openOnly, func(t *testing.T, c swarmCase) { // autolock is irrelevant
		f := newFixture(t, c.lab(3, 1))
		advertised := f.rejoinWithSecondAddress("w1")
		port := []string{"INPUT", "-d", advertised, "-p", "tcp", "--dport", "2377"}
		f.filter("w1", slices.Concat([]string{"-A"}, port, []string{"-m", "length", "--length", "150:", "-j", "DROP"})...)
		f.filter("w1", slices.Concat([]string{"-A"}, port, []string{"-j", "DROP"})...)
		p := f.withSpares(briskPilot)
		p.startAgent(p.hosts...)
		p.succeed("m1", "docker service create --detach --no-resolve-image --name app --constraint node.hostname==w1 "+lab.TaskImage)
		p.awaitSpareState("w1", false, "the node advertises "+advertised+":2377")

		running := func() []string {
			return strings.Fields(p.succeed("w1", "docker ps --format '{{.Names}}'"))
		}
		p.waitFor("the task runs", func() bool { return len(running()) == 1 })
		old := running()[0]
		// If dockerd hangs when it leaves, its restart ends the real task. This imitation survives that.
		p.succeed("w1", "docker run --detach --network none --restart always "+taskFlags("left", p.nodeID("w1"))+lab.TaskImage)

		p.filter("w1", slices.Concat([]string{"-D"}, port, []string{"-j", "DROP"})...)
		p.awaitSpareState("w1", true, "")
		p.loseHost("m3")
		p.awaitDone("m1", membership.Evict)
		p.awaitDone("m1", membership.Adopt)
		p.waitFor("a new task runs", func() bool {
			return slices.ContainsFunc(running(), func(name string) bool { return name != old && name != "left" })
		})
		if all := running(); len(all) != 1 {
			t.Errorf("w1 runs %v, want only the new task", all)
		}

		p.filter("w1", "-F", "INPUT")
		if done := p.awaitSpareState("w1", false, "swarmdr.ineligible").Journal.Done; done[membership.Evict] != 1 {
			t.Errorf("the steps are %v, want one eviction", done)
		}
		p.on("m1", "autopilot", "pause", "1h")
		p.succeed("m1", "docker node update --label-rm swarmdr.ineligible w1")
		p.awaitSpareState("w1", true, "")
	})
}

// taskFlags makes a container look like a task's container on a node.
func taskFlags(name, nodeID string) string {
	return "--name " + name + " --label com.docker.swarm.task.name=" + name + " --label com.docker.swarm.node.id=" + nodeID + " "
}

func TestOnlyOldTaskContainersAreRemoved(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openOnly, func(t *testing.T, c swarmCase) { // autolock is irrelevant
		f := newFixture(t, c.lab(1, 0))
		for _, line := range []string{
			"docker run --detach --network none --volume /data " + taskFlags("running", "old") + lab.TaskImage,
			"docker create " + taskFlags("stopped", "old") + lab.TaskImage,
			"docker create " + taskFlags("other", "new") + lab.TaskImage,
			"docker commit stopped copy && docker create --name own copy", // it inherits the labels
		} {
			f.succeed("m1", line)
		}
		api, err := engine.Connect(f.node("m1").DockerHost(), engine.Options{})
		f.check(err)
		defer api.Close()
		f.check(api.RemoveTaskContainers(t.Context(), "old"))
		if left := f.succeed("m1", "docker ps --all --format '{{.Names}}' | sort; docker volume ls --quiet | wc -l"); left != "other\nown\n1\n" {
			t.Errorf("the containers and the number of volumes are %q, want other, own and 1", left)
		}
	})
}

// rejoinWithSecondAddress gives a worker a second address, and has it join again advertising that.
func (f *fixture) rejoinWithSecondAddress(name string) (advertised string) {
	f.Helper()
	second := f.node(name).Address.As4()
	second[3] = 201
	advertised = netip.AddrFrom4(second).String()
	id := f.nodeID(name)
	f.leave(name)
	f.succeed("m1", "docker node rm --force "+id)
	f.succeed(name, "ip addr add "+advertised+"/24 dev $(ip -4 -o addr show scope global | awk '{print $2; exit}')")
	cluster, err := f.client("m1").SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.check(err)
	_, err = f.client(name).SwarmJoin(f.Context(), client.SwarmJoinOptions{
		RemoteAddrs: []string{f.node("m1").Address.String()}, JoinToken: cluster.Swarm.JoinTokens.Worker,
		ListenAddr: "0.0.0.0:2377", AdvertiseAddr: advertised,
	})
	f.check(err)
	f.waitFor(name+" is ready", func() bool {
		return slices.ContainsFunc(f.nodes("m1"), func(n swarm.Node) bool {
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
	for name, comeBack := range map[string]func(p *piloted, keyFile string, current unlock.Key){
		"old key": func(p *piloted, keyFile string, current unlock.Key) {
			p.endAgent("m3", syscall.SIGKILL)
			p.bootHost("m3")
			p.awaitSpareState("m3", false, "docker swarm unlock-key")
			p.write(keyFile, current.Reveal())
		},
		"both keys": func(p *piloted, keyFile string, current unlock.Key) {
			p.endAgent("m3", syscall.SIGKILL)
			_, err := keyring.Replace(keyFile, current)
			p.check(err)
			p.bootHost("m3")
		},
		"new key": func(p *piloted, keyFile string, current unlock.Key) { // only an agent that kept running can still authenticate
			p.write(keyFile, current.Reveal())
			p.check(p.lab.Heal("m3"))
			p.start("m3")
		},
	} {
		t.Run(name, func(t *testing.T) {
			onSwarms(t, installedFirst(t), autolockOnly, func(t *testing.T, c swarmCase) {
				p := newFixture(t, c.lab(3, 1)).withSpares(briskPilot)
				keyFile, config := filepath.Join(p.dir, "m3.key"), p.node("m3").ConfigFile()
				p.write(keyFile, p.unlockKey())
				p.write(config, strings.Replace(p.read(config), p.lab.UnlockKeyFile(), keyFile, 1))
				p.startAgent(p.hosts...)
				p.awaitSpareState("w1", true, "")
				p.check(p.lab.Partition("m3"))
				p.kill("m3")
				p.lost["m3"] = true
				p.awaitDone("m1", membership.Remove)

				p.succeed("m1", "docker swarm unlock-key --rotate --quiet > /dev/null && docker swarm unlock-key --quiet > "+p.lab.UnlockKeyFile())
				current, err := unlock.ParseKey(p.unlockKey())
				p.check(err)
				comeBack(p, keyFile, current)
				p.awaitSpareState("m3", true, "")
			})
		})
	}
}

// TestForcedClusterShowsWithoutKey checks the two signs of a forced cluster that a manager can read
// without decrypting its log.
func TestForcedClusterShowsWithoutKey(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openOnly, func(t *testing.T, c swarmCase) { // --force-new-cluster fails on a locked manager
		f := newFixture(t, c.lab(2, 0))
		f.secrets("m1", "before", 1)
		f.awaitLogs()
		shows := func(name string, forced bool, managers int) bool {
			log, err := raftlog.Open(os.DirFS(f.node(name).SwarmDir()), nil)
			known, _ := recovery.ReadRemotes(f.node(name).SwarmDir())
			return err == nil && log.MayBeForced() == forced && len(known) == managers
		}
		f.waitFor("neither manager looks forced", func() bool { return shows("m1", false, 2) && shows("m2", false, 2) })
		f.check(f.lab.Partition("m2"))
		_, err := f.client("m2").SwarmInit(t.Context(), client.SwarmInitOptions{
			ForceNewCluster: true, ListenAddr: "0.0.0.0:2377", AdvertiseAddr: f.node("m2").Address.String(),
		})
		f.check(err)
		f.waitFor("m2 looks forced", func() bool { return shows("m2", true, 1) })
	})
}
