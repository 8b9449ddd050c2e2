package recover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// corruptions are ways to damage the old directory that the recovery kept.
var corruptions = []struct {
	name string
	do   func(t *testing.T, dir string)
	want string
}{
	{"gone", func(t *testing.T, dir string) { require.NoError(t, os.RemoveAll(dir)) }, " does not exist"},
	{"empty", func(t *testing.T, dir string) {
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.Mkdir(dir, 0o700))
	}, "swarm"},
	{"a file", func(t *testing.T, dir string) {
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.WriteFile(dir, nil, 0o600))
	}, "not a swarm directory"},
	{"no certificate", func(t *testing.T, dir string) {
		require.NoError(t, os.Remove(filepath.Join(dir, nodecert.CertFile)))
	}, "certificate"},
	{"no node key", func(t *testing.T, dir string) { require.NoError(t, os.Remove(filepath.Join(dir, nodecert.KeyFile))) }, "swarm-node.key"},
	{"an empty node key", func(t *testing.T, dir string) {
		require.NoError(t, os.Truncate(filepath.Join(dir, nodecert.KeyFile), 0))
	}, "key"},
	{"no log", func(t *testing.T, dir string) { require.NoError(t, os.RemoveAll(filepath.Join(dir, "raft"))) }, "raft"},
	{"a log that ends before", shortenLog, "its log ends at index "},
	{"the log damaged", damageLog, "wal"},
	{"of another manager", func(t *testing.T, dir string) {
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.CopyFS(dir, os.DirFS(fixture.Copy(t, fixture.Plain).Dir)))
	}, "it belongs to node "},
}

// lastWAL returns the newest file of a log and where its records end.
func lastWAL(t *testing.T, dir string) (path string, data []byte, end int) {
	t.Helper()
	all, err := filepath.Glob(filepath.Join(dir, "raft", "wal*", "*.wal"))
	if err != nil || len(all) == 0 {
		t.Fatalf("no log: %v", err)
	}
	path = all[len(all)-1]
	if data, err = os.ReadFile(path); err != nil {
		t.Fatal(err)
	}
	return path, data, len(strings.TrimRight(string(data), "\x00"))
}

// shortenLog keeps half of the records, so that the log just seems to end there.
func shortenLog(t *testing.T, dir string) {
	path, data, end := lastWAL(t, dir)
	for i := end / 2; i < end; i++ {
		data[i] = 0
	}
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

func damageLog(t *testing.T, dir string) {
	path, data, end := lastWAL(t, dir)
	data[end/2] ^= 0x40
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

// Without the complete old directory nothing is changed and the recovered swarm keeps running. A
// rollback is possible as soon as the directory is back.
func TestRollbackNeedsTheOldDirectory(t *testing.T) {
	for _, h := range corruptions {
		bubble(t, h.name, func(t *testing.T) {
			s, j, o, before := undoCase(t, PlanOptions{})
			now, saved := fingerprint(t, s.swarm.Dir), filepath.Join(t.TempDir(), "saved")
			require.NoError(t, os.Rename(j.Aside, saved))
			require.NoError(t, os.CopyFS(j.Aside, os.DirFS(saved)))
			h.do(t, j.Aside)
			_, err := rollback(t, s, j, o)
			if !errors.Is(err, ErrOldLost) || !strings.Contains(err.Error(), h.want) {
				t.Errorf("got %v", err)
			}
			if len(s.calls) > 0 || fingerprint(t, s.swarm.Dir) != now {
				t.Errorf("calls %v, or the directory was touched", s.calls)
			}
			if j, err = OpenJournal(o.StateDir); err != nil || j.Undo != nil || !j.Revocable() {
				t.Errorf("%+v, %v", j.Undo, err)
			}
			require.NoError(t, os.RemoveAll(j.Aside))
			require.NoError(t, os.Rename(saved, j.Aside))
			if _, err := rollback(t, s, j, o); err != nil || fingerprint(t, s.swarm.Dir) != before {
				t.Errorf("not as it was: %v", err)
			}
		})
	}
}

// After somebody made the manager leave the recovered swarm, it has no node key.
func TestRollbackOfWhatWasLeft(t *testing.T) {
	bubble(t, "left", func(t *testing.T) {
		s, j, o, before := undoCase(t, PlanOptions{})
		entries, err := os.ReadDir(s.swarm.Dir)
		require.NoError(t, err)
		for _, e := range entries {
			require.NoError(t, os.RemoveAll(filepath.Join(s.swarm.Dir, e.Name())))
		}
		s.state = StateInactive
		j.Joining = false // outside a swarm, dockerd cannot list the voters
		require.NoError(t, j.save())
		if _, err := rollback(t, s, j, o); err != nil || fingerprint(t, s.swarm.Dir) != before {
			t.Errorf("not as it was: %v", err)
		}
	})
}

// If a new host had a log before the recovery, the rollback checks it.
func TestRollbackOfAllLostNeedsTheLog(t *testing.T) {
	for _, old := range []bool{false, true} {
		bubble(t, fmt.Sprint(old), func(t *testing.T) {
			s, _, source := lostCase(t)
			if old {
				require.NoError(t, os.RemoveAll(s.swarm.Dir))
				require.NoError(t, os.CopyFS(s.swarm.Dir, os.DirFS(fixture.Copy(t, fixture.Plain).Dir)))
			}
			o := s.lostOptions(t.TempDir(), source, PlanOptions{OtherSwarm: old})
			s.hook = failOn("join m1")
			j, err := Run(t.Context(), planned(t, o).Token, o)
			if !errors.Is(err, errFault) {
				t.Fatal(err)
			}
			s.hook, s.calls = nil, nil
			if old {
				shortenLog(t, j.Aside)
			} else {
				require.NoError(t, os.RemoveAll(j.Aside))
			}
			if _, err := rollback(t, s, j, o); !errors.Is(err, ErrOldLost) || len(s.calls) > 0 {
				t.Errorf("got %v after %v", err, s.calls)
			}
		})
	}
}
