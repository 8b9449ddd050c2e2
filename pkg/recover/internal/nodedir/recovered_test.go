package nodedir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func TestForcedWithoutTailAndLease(t *testing.T) {
	for name, before := range map[string]func(*swarmgen.Swarm){
		"after an entry":        func(*swarmgen.Swarm) {},
		"after a raft snapshot": func(s *swarmgen.Swarm) { s.Snapshot(0) },
	} {
		t.Run(name, func(t *testing.T) {
			s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{})
			s.Update(func(tx store.Tx) error {
				return store.CreateConfig(tx, &api.Config{ID: "lease", Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "swarmdr-lease"}}})
			})
			s.Secrets("kept", 1)
			before(s)
			s.Uncommitted(func() { s.Secrets("dropped", 3) })
			old, err := snapshot.VerifyDir(os.DirFS(s.Dir), unlock.Key{})
			require.NoError(t, err)

			dst := filepath.Join(t.TempDir(), "new")
			require.NoError(t, Recovered{Source: os.DirFS(s.Dir), Proof: old, DiscardTail: true}.WriteForced(dst))
			p, err := snapshot.VerifyDir(os.DirFS(dst), unlock.Key{})
			require.NoError(t, err)
			if c := p.Contents; c.Objects["config"] != 0 || c.Objects["secret"] != 1 || c.Commit != c.Index {
				t.Errorf("%v, commit %d of %d; want one secret and no config, all committed", c.Objects, c.Commit, c.Index)
			}
			require.NoError(t, raftlog.Amend(dst, p.NodeKey.DEKs(), p.NodeKey.DEKs(), nil)) // etcd reads it too
		})
	}
}
