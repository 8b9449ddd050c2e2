package recover

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// The directory of another swarm, a manager's or a worker's, is renamed and kept only on request. The
// refusal names both swarms.
func TestPlanAllLostOverAnotherSwarm(t *testing.T) {
	for name, variant := range map[string]string{"manager": fixture.Plain, "worker": fixture.Worker} {
		bubble(t, name, func(t *testing.T) {
			s, _, source := lostCase(t)
			require.NoError(t, os.RemoveAll(s.swarm.Dir))
			require.NoError(t, os.CopyFS(s.swarm.Dir, os.DirFS(fixture.Copy(t, variant).Dir)))
			e := gather(t, s.lostOptions("", source, PlanOptions{}).Gather)
			other := e.Snapshot.LocalCluster
			if other == "" || other == e.Contents.ClusterID {
				t.Fatalf("the directory is of %q, the snapshot of %q", other, e.Contents.ClusterID)
			}
			_, err := NewPlan(e, PlanOptions{})
			if !errors.Is(err, ErrOtherSwarm) || !strings.Contains(err.Error(), other) || !strings.Contains(err.Error(), e.Contents.ClusterID) {
				t.Errorf("got %v", err)
			}
			p, err := NewPlan(e, PlanOptions{OtherSwarm: true})
			if err != nil || !strings.Contains(strings.Join(p.Warnings, "\n"), "belongs to swarm "+other+". As requested") {
				t.Errorf("%+v, %v", p, err)
			}
		})
	}
}

// The plan shows the notes on the choice of the snapshot.
func TestPlanAllLostReportsTheChoice(t *testing.T) {
	bubble(t, "notes", func(t *testing.T) {
		s, _, source := lostCase(t)
		source.Notes = []string{"another is newer"}
		e := gather(t, s.lostOptions("", source, PlanOptions{}).Gather)
		p, err := NewPlan(e, PlanOptions{})
		if err != nil || !slices.Contains(p.Warnings, "another is newer") {
			t.Errorf("%+v, %v", p, err)
		}
	})
}
