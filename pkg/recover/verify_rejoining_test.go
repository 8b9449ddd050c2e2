package recover

import (
	"context"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// rejoiningManager lists m3 without a vote until a time. A real manager cannot be made to be late.
type rejoiningManager struct {
	Survivor
	at time.Time
}

func (m rejoiningManager) Nodes(ctx context.Context) ([]Node, error) {
	nodes, err := m.Survivor.Nodes(ctx)
	if time.Now().Before(m.at) {
		nodes[2].Voter, nodes[2].Reachable = false, false
	}
	return nodes, err
}

func TestRunWaitsForAnUnnamedSurvivor(t *testing.T) {
	const usual = 55 * time.Second
	for name, c := range map[string]struct {
		alive        bool
		address      string
		takes, waits time.Duration
		problems     int
	}{
		"it rejoins":          {alive: true, takes: usual, waits: usual},
		"it is late":          {alive: true, takes: rejoinTimeout + usual, waits: rejoinTimeout, problems: 1},
		"it was unreachable":  {takes: usual},
		"the swarm has moved": {alive: true, address: "new:2377", takes: usual},
	} {
		bubble(t, name, func(t *testing.T) {
			r, _ := overlayCase(t, nil)
			began := time.Now()
			r.o.Wait = time.Hour
			r.o.Gather.Survivor = rejoiningManager{r.o.Gather.Survivor, began.Add(c.takes)}
			r.plan().Address = c.address
			r.plan().Evidence.Peers = []Peer{{NodeID: "id-m3", Hostname: "m3", Alive: c.alive}}

			require.NoError(t, r.verifier.verifyNodes(t.Context()))
			if waited := time.Since(began); waited.Truncate(5*time.Second) != c.waits || len(r.journal.Problems) != c.problems {
				t.Errorf("waited %v, and found the problems %+v", waited, r.journal.Problems)
			}

			require.NoError(t, r.verifier.verifyNodes(t.Context()))
			if len(r.journal.Problems) > 0 {
				t.Errorf("a repeated run keeps the problems %+v", r.journal.Problems)
			}
			if want := c.waits > 0; r.journal.Rejoined != want {
				t.Errorf("Rejoined is %t, want %t", r.journal.Rejoined, want)
			}
		})
	}
}

func TestNoRollbackIsOfferedAfterARejoin(t *testing.T) {
	bubble(t, "the journal records it", func(t *testing.T) {
		_, j, _, _ := undoCase(t, PlanOptions{})
		j.Rejoined = true
		if j.Revocable() {
			t.Error("the recovery is still revocable")
		}
	})
}
