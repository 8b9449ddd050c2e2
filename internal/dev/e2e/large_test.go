package e2e

import (
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// TestManyManagers loses most of many managers, and brings an odd number back.
func TestManyManagers(t *testing.T) {
	tier.Need(t, tier.Matrix) // TestSurvivors loses three of five
	t.Parallel()
	t.Run("7 managers, 4 lost", func(t *testing.T) { onSwarms(t, installedFirst(t), autolockFirst, loseFour) })
	t.Run("5 managers, a zone lost", func(t *testing.T) { onSwarms(t, installedFirst(t), openFirst, loseZone) })
}

func loseFour(t *testing.T, c swarmCase) {
	f, leader, others, acked := establish(t, c.lab(7, 0))
	f.renew(others[:4]...)
	f.recoverAs(leader, others, nil)
	f.wantWhole(leader, 7, acked)
}

// loseZone loses the zone of m1 and m2, which keeps the quorum, and then m3, which loses it. The zone
// does not return.
func loseZone(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(5, 0))
	zones := map[string]string{"m1": "a", "m2": "a", "m3": "b", "m4": "b", "m5": "c"}
	for name, zone := range zones {
		f.labelZone(name, zone)
	}
	f.populate("m3")
	f.kill("m1", "m2")
	f.waitFor("the others write on", func() bool {
		_, err := f.secret("m3", "borne")
		return err == nil
	})
	f.wantExit(3, "the swarm has its quorum", "m4", "recover", "plan")
	acked := f.secrets("m4", "acked", 5)

	f.renew("m3")
	survivor := f.ahead("m4", "m5")
	f.recoverAs(survivor, without([]string{"m3", "m4", "m5"}, survivor), []string{"m1", "m2"})
	f.wantVoters(survivor, 3)
	for _, n := range f.nodes(survivor) {
		if got := n.Spec.Labels["zone"]; got != zones[n.Description.Hostname] {
			t.Errorf("%s was in zone %s and is in %q", n.Description.Hostname, zones[n.Description.Hostname], got)
		}
	}
	f.wantWhole(survivor, 3, acked)
}

// recoverAs recovers the swarm from one manager. The managers in others rejoin, and those in gone do
// not.
func (f *fixture) recoverAs(survivor string, others, gone []string) {
	f.Helper()
	flags := f.leftFlags(others)
	for _, name := range gone {
		flags = append(flags, "--fenced", name)
	}
	f.on(survivor, append([]string{"recover", "run", "--confirm", f.plan(survivor, flags).Token}, flags...)...)
}

// leftFlags returns the flags that name these managers, and their logs if they have any.
func (f *fixture) leftFlags(names []string) []string {
	f.Helper()
	flags := f.managerFlags(names)
	for _, name := range names {
		if _, err := recovery.ReadPosition(f.node(name).SwarmDir()); err == nil {
			flags = append(flags, "--survivor", name+"="+f.node(name).SwarmDir())
		}
	}
	return flags
}

// wantWhole expects that many managers, no stale nodes, every acknowledged secret, and a swarm that
// works without the survivor.
func (f *fixture) wantWhole(survivor string, managers int, acked []string) {
	f.Helper()
	f.wantVoters(survivor, managers)
	f.wantSecrets(survivor, acked)
	f.wantUnlockKey(survivor, f.lab.Autolock())
	if nodes := f.nodes(survivor); len(nodes) != managers {
		f.Errorf("%d nodes, want %d", len(nodes), managers)
	}
	other := ""
	for _, n := range f.nodes(survivor) {
		if name := n.Description.Hostname; name != survivor {
			other = name
		}
	}
	f.kill(survivor)
	f.waitFor("the swarm goes on without "+survivor, func() bool {
		_, err := f.secret(other, "after")
		return err == nil
	})
}

func (f *fixture) labelZone(node, zone string) {
	f.Helper()
	for _, n := range f.nodes("m1") {
		if n.Description.Hostname == node {
			f.updateNode("m1", n.ID, func(s *swarm.NodeSpec) { s.Labels = map[string]string{"zone": zone} })
		}
	}
}
