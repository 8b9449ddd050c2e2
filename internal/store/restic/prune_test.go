package restic_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// A script stands in for restic, because only it can fail at a chosen byte. It removes an index file as a prune would.
func TestRepeatedRead(t *testing.T) {
	const prune = `rm "$(ls "$index"/* | head -1)"; `
	for name, c := range map[string]struct {
		first, later, wantError string
		wantRuns                int
	}{
		"continued":          {prune + "printf ro; exit 1", "printf r; printf ows", "", 2},
		"stalled":            {prune + "printf ro; echo retrying after 1s >&2; exec sleep 600", "printf rows", "", 2},
		"expired meanwhile":  {prune + "touch $0.expired; echo retrying after 1s >&2; sleep 1; printf rows; exit", "exit 1", "", 1},
		"a backup meanwhile": {`touch "$index/$(printf %064d 10)"; echo no pack >&2; exit 1`, "", "no pack", 1},
		"pruned and damaged": {prune + "exit 1", "echo no pack >&2; exit 1", "no pack", 2},
		"pruned each time":   {prune + "exit 1", prune + "echo no pack >&2; exit 1", "no pack", 4},
		"other bytes":        {prune + "printf RO; exit 1", "printf rows", "differs", 2},
		"fewer bytes":        {prune + "printf ro; exit 1", "printf r", "differs", 2},
	} {
		t.Run(name, func(t *testing.T) {
			r := restic.Repository{Backend: restic.Backend{URL: t.TempDir()}, Path: "repo"}
			for i := range 9 {
				require.WriteFile(t, fmt.Sprintf("%s/index/%064d", r.String(), i), "")
			}
			r.Program.Path = script(t, fmt.Sprintf("case \"$*\" in *' snapshot '*) exec test ! -e $0.expired;; esac\nindex=%s/index\necho >>$0.runs\nif mkdir $0.begun 2>/dev/null; then\n%s\nfi\n%s", r.String(), c.first, c.later))
			var got bytes.Buffer
			err := r.Dump(t.Context(), "id", &got)
			if (err == nil) != (c.wantError == "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Errorf("got %v, want %q", err, c.wantError)
			}
			if err == nil && got.String() != "rows" {
				t.Errorf("got the stream %q", &got)
			}
			if runs, _ := os.ReadFile(r.Program.Path + ".runs"); len(runs) != c.wantRuns {
				t.Errorf("restic has run %d times, want %d", len(runs), c.wantRuns)
			}
		})
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestPruneDuringDump(t *testing.T) {
	current := currentRestic(t)
	for _, version := range []string{"installed", "current"} {
		t.Run(version, func(t *testing.T) {
			r := newRepository(t)
			if version == "current" {
				r.Program = current
			}
			var both, rows []byte // each pack gets some of the expired data
			for range 6 {
				piece := make([]byte, 12<<20)
				_, _ = rand.Read(piece)
				both = append(both, piece...)
				rows = append(rows, piece[:7<<20]...)
			}
			store := func(data []byte) string {
				s, err := r.BackupStream(t.Context(), "test", func(_ context.Context, w io.Writer) error { _, err := w.Write(data); return err })
				require.NoError(t, err)
				return s.ID
			}
			expired, kept := store(both), store(rows)
			repeats := 0
			r.Retrying = func(message string) { repeats += strings.Count(message, "prune") }

			var got bytes.Buffer
			require.NoError(t, r.Dump(t.Context(), kept, writerFunc(func(p []byte) (int, error) {
				if got.Len() == 0 {
					pruner := restic.Repository{Program: r.Program, Backend: r.Backend, Path: r.Path, Password: password}
					if err := pruner.Forget(t.Context(), []string{expired}, true); err != nil {
						return 0, err
					}
				}
				return got.Write(p)
			})))
			if !bytes.Equal(got.Bytes(), rows) || repeats != 1 {
				t.Errorf("got %d bytes of %d, or wrong ones, after %d repetitions", got.Len(), len(rows), repeats)
			}
			if version == "installed" {
				return // restic 0.14 asks for a missing pack for a minute
			}

			packs, _ := filepath.Glob(r.String() + "/data/*/*")
			for _, pack := range packs {
				require.NoError(t, os.Remove(pack))
			}
			if err := r.Dump(t.Context(), kept, io.Discard); !strings.Contains(fmt.Sprint(err), "no such file") || repeats != 1 {
				t.Errorf("without the packs: got %v after %d repetitions", err, repeats)
			}
		})
	}
}

// A script lets the first download of a real restic fail after a prune. It leaves what such a download does: both names of a
// file, which is right only in part.
func TestRepeatedRestoreOfAHardLink(t *testing.T) {
	current := currentRestic(t)
	r := newRepository(t)
	r.Program = current
	source, target := t.TempDir(), t.TempDir()
	film := make([]byte, 24<<20)
	_, _ = rand.Read(film)
	require.WriteFile(t, source+"/film", string(film))
	require.NoError(t, os.Link(source+"/film", source+"/second-name"))
	stored, err := r.Backup(t.Context(), restic.Files{Paths: []string{source}}, "test")
	require.NoError(t, err)

	expired := fmt.Sprintf("%s/index/%064d", r.String(), 0)
	require.WriteFile(t, expired, "")
	r.Program.Path = script(t, fmt.Sprintf(`case " $* " in *' restore '*) if rm %s 2>/dev/null; then
	%s "$@" && dd if=/dev/zero of=%s/film bs=1M count=1 conv=notrunc status=none; exit 1
fi;; esac
exec %[2]s "$@"`, expired, current.Path, target+source))
	require.NoError(t, r.Restore(t.Context(), stored.ID, nil, target))
	for _, name := range []string{"/film", "/second-name"} {
		if got, err := os.ReadFile(target + source + name); !bytes.Equal(got, film) {
			t.Errorf("%s differs from its backup: %v", name, err)
		}
	}
}

// slowReader stands for a database that builds an index before it reads the end of its dump.
type slowReader struct{ got bytes.Buffer }

func (r *slowReader) Write(p []byte) (int, error) {
	if r.got.Len() == 0 {
		time.Sleep(12 * time.Second)
	}
	return r.got.Write(p)
}

func TestStopTimeoutAppliesOnlyAfterAnInterruption(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	dump := func(ctx context.Context, text string, out io.Writer) error {
		r := restic.Repository{Backend: restic.Backend{URL: t.TempDir()}, Path: "repo"}
		r.Program.Path = script(t, text)
		return r.Dump(ctx, "id", out)
	}

	var reader slowReader
	if err := dump(t.Context(), "printf ro; sleep 1; printf ws", &reader); err != nil || reader.got.String() != "rows" {
		t.Errorf("a slow reader got %q and %v", &reader.got, err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	begin := time.Now()
	if err := dump(ctx, "trap '' INT; sleep 30", io.Discard); err == nil || time.Since(begin) > 20*time.Second {
		t.Errorf("a program that ignores the signal ends with %v after %s", err, time.Since(begin))
	}
}
