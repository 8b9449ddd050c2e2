package recover

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// stoppable simulates the Control of a dockerd that stops.
type stoppable struct{ Control }

func (stoppable) Stop(context.Context) error { return nil }

// asideCase returns a run whose plan was carried out before. The directory that the earlier run
// renamed still exists.
func asideCase(t *testing.T) *run {
	t.Helper()
	f := newFakeManagers(t)
	f.state["m3"] = ""
	r := f.run("m3", Broken{Hostname: "m3", NodeID: "id-m3", Here: true})
	r.o.Control = stoppable{}
	r.journal.path, r.journal.Begun = filepath.Join(t.TempDir(), "recover.json"), time.Now()
	r.journal.Plan.Token, r.journal.Plan.Evidence.Dir = "again", filepath.Join(t.TempDir(), "swarm")
	for path, was := range map[string]string{r.plan().Evidence.Dir: "new", r.asideDir(): "earlier"} {
		require.NoError(t, os.Mkdir(path, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(path, "was"), []byte(was), 0o600))
	}
	return r
}

// The same plan, carried out again, renames the new directory and keeps the earlier one, even if it is
// killed in between.
func TestSetAsideAgain(t *testing.T) {
	for name, before := range map[string]func(r *run) error{
		"at once":                     func(*run) error { return nil },
		"killed after it made way":    func(r *run) error { return r.dir.renameOldAside() },
		"killed before it is renamed": func(r *run) error { r.journal.Aside = r.asideDir(); return r.dir.renameOldAside() },
	} {
		bubble(t, name, func(t *testing.T) {
			r := asideCase(t)
			require.NoError(t, before(r))
			for range 2 {
				require.NoError(t, r.dir.setAside(t.Context(), "m3"))
				wantWas(t, r.asideDir(), "new")
			}
			kept, err := filepath.Glob(r.asideDir() + "-*")
			if err != nil || len(kept) != 1 || exists(r.plan().Evidence.Dir, ".") {
				t.Fatalf("kept %v, %v", kept, err)
			}
			wantWas(t, kept[0], "earlier")
		})
	}
}

// A dockerd that cannot be stopped is started again, whatever an earlier recovery left.
func TestNotAsideIsUntouched(t *testing.T) {
	bubble(t, "not stopped", func(t *testing.T) {
		if r := asideCase(t); !r.untouched(Step{Kind: StepAside}) {
			t.Error("the directory counts as renamed")
		}
	})
}
