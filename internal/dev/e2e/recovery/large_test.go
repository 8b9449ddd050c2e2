package recovery_test

import (
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// TestManyManagers loses most of many managers, and brings an odd number back.
func TestManyManagers(t *testing.T) {
	tier.Need(t, tier.Matrix) // TestSurvivors loses three of five
	t.Parallel()
	t.Run("7 managers, 4 lost", func(t *testing.T) { e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, loseFour) })
	t.Run("5 managers, a zone lost", func(t *testing.T) { e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenFirst, loseZone) })
}

func loseFour(t *testing.T, c e2e.SwarmCase) {
	f, leader, others, acked := establish(t, c.Lab(7, 0))
	f.Renew(others[:4]...)
	recoverAs(f, leader, others, nil)
	wantWhole(f, leader, 7, acked)
}

// loseZone loses the zone of m1 and m2, which keeps the quorum, and then m3, which loses it. The zone
// does not return.
func loseZone(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(5, 0))
	zones := map[string]string{"m1": "a", "m2": "a", "m3": "b", "m4": "b", "m5": "c"}
	for name, zone := range zones {
		labelZone(f, name, zone)
	}
	f.Populate("m3")
	f.Kill("m1", "m2")
	f.WaitFor("the others write on", func() bool {
		_, err := f.Secret("m3", "borne")
		return err == nil
	})
	f.WantExit(3, "the swarm has its quorum", "m4", "recover", "plan")
	acked := f.Secrets("m4", "acked", 5)

	f.Renew("m3")
	survivor := f.Ahead("m4", "m5")
	recoverAs(f, survivor, e2e.Without([]string{"m3", "m4", "m5"}, survivor), []string{"m1", "m2"})
	f.WantVoters(survivor, 3, quorum.CodeZone)
	for _, n := range f.Nodes(survivor) {
		if got := n.Spec.Labels["zone"]; got != zones[n.Description.Hostname] {
			t.Errorf("%s was in zone %s and is in %q", n.Description.Hostname, zones[n.Description.Hostname], got)
		}
	}
	wantWhole(f, survivor, 3, acked, quorum.CodeZone)
}

// recoverAs recovers the swarm from one manager. The managers in others rejoin, and those in gone do
// not.
func recoverAs(f *e2e.Fixture, survivor string, others, gone []string) {
	f.Helper()
	flags := leftFlags(f, others)
	for _, name := range gone {
		flags = append(flags, "--fenced", name)
	}
	f.On(survivor, append([]string{"recover", "run", "--confirm", f.Plan(survivor, flags).Token}, flags...)...)
}

// leftFlags returns the flags that name these managers, and their logs if they have any.
func leftFlags(f *e2e.Fixture, names []string) []string {
	f.Helper()
	flags := f.ManagerFlags(names)
	for _, name := range names {
		if _, err := recovery.ReadPosition(f.Node(name).SwarmDir()); err == nil {
			flags = append(flags, "--survivor", name+"="+f.Node(name).SwarmDir())
		}
	}
	return flags
}

// wantWhole expects that many managers, no stale nodes, every acknowledged secret, and a swarm that
// works without the survivor.
func wantWhole(f *e2e.Fixture, survivor string, managers int, acked []string, expectedFindings ...string) {
	f.Helper()
	f.WantVoters(survivor, managers, expectedFindings...)
	f.WantSecrets(survivor, acked)
	f.WantUnlockKey(survivor, f.Lab.Autolock())
	if nodes := f.Nodes(survivor); len(nodes) != managers {
		f.Errorf("%d nodes, want %d", len(nodes), managers)
	}
	other := ""
	for _, n := range f.Nodes(survivor) {
		if name := n.Description.Hostname; name != survivor {
			other = name
		}
	}
	f.Kill(survivor)
	f.WaitFor("the swarm goes on without "+survivor, func() bool {
		_, err := f.Secret(other, "after")
		return err == nil
	})
}

func labelZone(f *e2e.Fixture, node, zone string) {
	f.Helper()
	for _, n := range f.Nodes("m1") {
		if n.Description.Hostname == node {
			f.UpdateNode("m1", n.ID, func(s *swarm.NodeSpec) { s.Labels = map[string]string{"zone": zone} })
		}
	}
}
