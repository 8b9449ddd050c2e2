package volume

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func (w *world) confine(service, nodeID string) {
	w.edit(service, func(s *workload.Service) { s.Constraints = []string{"node.hostname==" + nodeID} })
}

// newVault returns a service that runs on n1, while n2 has a volume with the same name.
func newVault(t *testing.T) *world {
	t.Parallel()
	w := newWorld(t, "n1", "n2")
	w.deploy("vault", labels("=true"), volumeAt("vault", "/data"))
	w.write(w.nodes["n1"].VolumeDir("vault"), files{"file": "own"})
	w.write(w.nodes["n2"].VolumeDir("vault"), files{"file": "foreign"})
	return w
}

func (w *world) wantOnlyFrom(nodeID string, outcomes []*Outcome) {
	w.Helper()
	for _, o := range outcomes {
		if o.Service == "vault" && o.Hostname != nodeID {
			w.Errorf("%s has supplied the data", o.Hostname)
		}
	}
}

func TestNodeSuppliesOnlyItsServices(t *testing.T) {
	w := newVault(t)
	w.confine("vault", "n1")
	w.deploy("other", labels("=true"), volumeAt("other", "/data"))
	w.confine("other", "n2")
	for _, replicas := range []int{1, 0} {
		w.scale("vault", replicas)
		s := w.open()
		send := s.send
		s.send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
			var r node.Request
			require.NoError(t, json.Unmarshal(request, &r))
			if r.Op == node.Survey && n.ID == "n2" { // it reports the volume unasked
				var m node.Mount
				m.Data = workload.Data{Kind: workload.Volume, Source: "vault"}
				r.Mounts = append(r.Mounts, m)
				request, _ = json.Marshal(r)
			}
			return send(ctx, n, request, onStep)
		}
		outcomes, err := s.backUp(t.Context(), BackupOptions{Progress: w.progress})
		require.NoError(t, err)
		w.wantOnlyFrom("n1", outcomes)
	}
}

// The first backup has the records that ad237dbe has signed even for a node that the constraints exclude.
func TestUnusedCopyIsNotTheDefault(t *testing.T) {
	w := newVault(t)
	w.scale("vault", 0)
	w.backUp("")
	w.scale("vault", 1)
	w.backUp("")
	s := w.open()
	require.NoError(t, s.readBackups(t.Context(), time.Time{}))
	for _, b := range s.newest {
		if b.NodeID == "n2" {
			b.Started = time.Now()
		}
	}
	for from, want := range map[string]string{"": "n1", "n2": "n2"} {
		if b, _, err := (RestoreOptions{}).pick(s.newest, from); err != nil || b.NodeID != want {
			t.Errorf("with --from %q, the choice is %v, %v", from, b, err)
		}
	}
}

func TestEarlierRecordOfAnExcludedNode(t *testing.T) {
	w := newVault(t)
	w.scale("vault", 0)
	w.backUp("")
	if len(w.backups("vault")) != 2 {
		t.Fatal("both nodes may supply the data of a service without constraints")
	}
	w.confine("vault", "n1")
	if homes := homesOf(w.inventory().Service("vault")); len(homes) != 1 || homes[0].NodeID != "n1" {
		t.Errorf("a restore would fill %+v", homes)
	}
	w.wantOnlyFrom("n1", w.backUp(""))
}

func TestFormerNodeSuppliesData(t *testing.T) {
	w := newVault(t)
	w.backUp("")
	w.scale("vault", 0)
	w.confine("vault", "n2")
	if !slices.ContainsFunc(w.backUp(""), func(o *Outcome) bool { return o.Hostname == "n1" }) {
		t.Error("the node on which the service has run has no backup")
	}
}
