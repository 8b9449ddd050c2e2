package recover

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// halfForced leaves the directory of a dockerd that crashed during a force-new-cluster.
func (s *fakeSwarm) halfForced(locked bool) {
	if locked {
		s.lockKey()
	}
	s.write(nodedir.SettingsFile, []byte("{}"))
	s.state = s.bootState()
}

func TestForceAgain(t *testing.T) {
	for name, c := range map[string]struct {
		locked bool
		calls  string
	}{
		"the key is open":   {false, "stop, start, force 10.99.0.13:2377 autolock=true"},
		"the key is locked": {true, "unlock, stop, start, force 10.99.0.13:2377 autolock=true"},
	} {
		bubble(t, name, func(t *testing.T) {
			r, s := revivalCase(t, PlanOptions{Method: ForceNewCluster})
			before := versionsByKind(s.verified().State)
			s.halfForced(c.locked)
			s.hook = func(call string, after bool) error {
				if call == "unlock" && after {
					s.state = StatePending
				}
				return nil
			}
			if err := os.Mkdir(r.newDir(), 0o700); err != nil { // an earlier run was interrupted
				t.Fatal(err)
			}
			if err := reviveLocked(t, r); err != nil {
				t.Fatal(err, s.calls)
			}
			if got := strings.Join(s.calls, ", "); got != c.calls || s.state != StateActive {
				t.Errorf("calls %s; the survivor is %s", got, s.state)
			}
			if pathExists(r.newDir()) || !pathExists(r.asideDir()) {
				t.Error("the copy is left beside, or the old directory is gone")
			}
			if swapped, err := r.journal.swapped(); !swapped || err != nil {
				t.Errorf("in place is another directory: %v", err)
			}
			if now := s.verified(); !reflect.DeepEqual(before, versionsByKind(now.State)) {
				t.Error("the objects differ")
			}
		})
	}
}

// A survivor that is the only voter may have acknowledged writes, so its log stays.
func TestForceAgainKeepsWhatIsForced(t *testing.T) {
	bubble(t, "forced", func(t *testing.T) {
		r, s := revivalCase(t, PlanOptions{Method: ForceNewCluster})
		alone := filepath.Join(t.TempDir(), "alone")
		require.NoError(t, nodedir.WriteSingleVoter(s.swarm.Dir, alone, s.verified()))
		require.NoError(t, os.RemoveAll(filepath.Join(s.swarm.Dir, "raft")))
		require.NoError(t, os.Rename(filepath.Join(alone, "raft"), filepath.Join(s.swarm.Dir, "raft")))
		s.write(nodedir.SettingsFile, []byte("{}"))
		s.state = StatePending
		if err := r.dir.revive(t.Context()); err != nil {
			t.Fatal(err, s.calls)
		}
		if got := strings.Join(s.calls, ", "); got != "stop, start" || len(r.journal.Placed) != 0 {
			t.Errorf("calls %s; %d copies were put in place", got, len(r.journal.Placed))
		}
	})
}
