package recover

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// swapCase returns a run that has prepared its directory. A file in each directory shows
// which one it was.
func swapCase(t *testing.T) *run {
	t.Helper()
	s := &fakeSwarm{t: t, down: true}
	dir := filepath.Join(t.TempDir(), "swarm")
	r := newRun(RunOptions{Control: s, Gather: GatherOptions{Prober: s, Survivor: s}}, &Journal{Plan: Plan{Token: "tokentoken", Evidence: Evidence{Dir: dir}}})
	for path, was := range map[string]string{dir: "old", r.newDir(): "new"} {
		require.NoError(t, os.Mkdir(path, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(path, "was"), []byte(was), 0o600))
	}
	ino, err := inode(r.newDir())
	require.NoError(t, err)
	r.journal.Prepared, r.journal.Aside = ino, r.asideDir()
	return r
}

// The step can be repeated after a kill at any point.
func TestSwapResumes(t *testing.T) {
	exchange := func(r *run) error { return durable.Exchange(r.newDir(), r.plan().Evidence.Dir) }
	for name, before := range map[string]func(r *run) error{
		"before the exchange": func(*run) error { return nil },
		"between the two":     exchange,
		"after the rename": func(r *run) error {
			if err := exchange(r); err != nil {
				return err
			}
			return durable.Rename(r.newDir(), r.asideDir())
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := swapCase(t)
			require.NoError(t, before(r))
			for range 2 {
				require.NoError(t, r.dir.swap(t.Context()))
				wantWas(t, r.plan().Evidence.Dir, "new")
				wantWas(t, r.asideDir(), "old")
				if exists(r.newDir(), ".") {
					t.Error("the prepared name is left")
				}
			}
		})
	}
}

func wantWas(t *testing.T, dir, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(dir, "was")); err != nil || string(got) != want {
		t.Errorf("%s was %q, %v", dir, got, err)
	}
}

// Without the prepared directory nothing is moved.
func TestSwapWithNothingPrepared(t *testing.T) {
	r := swapCase(t)
	require.NoError(t, durable.Remove(r.newDir()))
	if err := r.dir.swap(t.Context()); err == nil {
		t.Error("it succeeded")
	}
	wantWas(t, r.plan().Evidence.Dir, "old")
	if !r.untouched(Step{Kind: StepSwap}) {
		t.Error("it does not know that nothing was moved")
	}
}

// A failed run is undone only if the directory is certainly unchanged.
func TestUntouched(t *testing.T) {
	r := swapCase(t)
	for kind, want := range map[StepKind]bool{
		StepStop: true, StepPrepare: true, StepSwap: true, StepStart: false, StepRevive: false, StepRejoin: false,
	} {
		if r.untouched(Step{Kind: kind}) != want {
			t.Errorf("%s: %v", kind, !want)
		}
	}
	require.NoError(t, r.dir.swap(t.Context()))
	if r.untouched(Step{Kind: StepSwap}) {
		t.Error("swapped and untouched")
	}
	require.NoError(t, durable.Remove(r.plan().Evidence.Dir))
	if r.untouched(Step{Kind: StepSwap}) {
		t.Error("gone and untouched")
	}
}
