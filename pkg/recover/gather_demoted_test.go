package recover

import (
	"os"
	"slices"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The quorum is lost after each entry of a recorded demotion; see testfixtures/README.md. The rotation of the CA
// at its end makes both workers ask for certificates, which must not make them managers.
func TestDemotedAtEachEntry(t *testing.T) {
	recorded, err := snapshot.VerifyDir(os.DirFS("testdata/demoted"), unlock.Key{})
	require.NoError(t, err)
	log := recorded.Log
	ids := map[string]string{}
	for _, o := range recorded.State.OfKind(raftlog.KindNode) {
		ids[o.Name] = o.ID
	}
	seen := map[api.IssuanceStatus_State]bool{}
	for last := uint64(1); last <= log.LastIndex(); last++ {
		state, err := log.State(raftlog.StateOptions{Through: last})
		require.NoError(t, err)
		m1, _ := state.Object(raftlog.KindNode, ids["m1"])
		m3, err := state.Node(ids["m3"])
		require.NoError(t, err)
		var want []Worker
		if m3 != nil && m3.Spec.DesiredRole == api.NodeRoleWorker && m1.Label("later") == "" {
			want = []Worker{{NodeID: m3.ID, Hostname: "m3"}}
			seen[m3.Certificate.Status.State] = m3.Certificate.Role == api.NodeRoleWorker
		}
		for _, commit := range []uint64{last - 1, last} {
			got, err := (&Evidence{state: state}).recentlyDemoted(func(yield func(raftlog.Entry, error) bool) {
				for entry, err := range log.Entries(1) {
					entry.Committed = entry.Index <= commit
					if entry.Index > last || !yield(entry, err) {
						return
					}
				}
			})
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("index %d, commit %d: got %v, %v, want %v", last, commit, got, err, want)
			}
		}
	}
	if !seen[api.IssuanceStateRenew] || !seen[api.IssuanceStateIssued] {
		t.Errorf("the recording lacks the request for a worker's certificate, or its answer: %v", seen)
	}
}
