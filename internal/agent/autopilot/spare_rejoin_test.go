package autopilot

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func TestWhoMayInvite(t *testing.T) {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{})
	m2 := s.Join("m2", "10.0.0.2:2377").NodeID
	s.Update(func(tx store.Tx) error {
		cluster := store.GetCluster(tx, s.ClusterID())
		cluster.BlacklistedCertificates = map[string]*api.BlacklistedCertificate{"stolen": {}}
		return store.UpdateCluster(tx, cluster)
	})
	proof, err := snapshot.VerifyDir(os.DirFS(s.Dir), unlock.Key{})
	require.NoError(t, err)

	for name, c := range map[string]struct{ from, witness, refusal string }{
		"a manager of its log":         {m2, m2, ""},
		"a manager promoted since":     {"new", m2, ""},
		"a removed manager":            {"stolen", m2, "the node that invites it was removed"},
		"managers that its log lacks":  {"new", "new", "a cluster of its own"},
		"nobody but itself as witness": {m2, s.NodeID(), "a cluster of its own"},
	} {
		err := refuseByLog(proof.State, membership.Invitation{NodeID: s.NodeID(), From: c.from, Witnesses: []string{c.witness}})
		if errors.Is(err, errKeepsLog) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: %v; want %q", name, err, c.refusal)
		}
	}
}
