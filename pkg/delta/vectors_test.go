package delta_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const vectors = "../../testfixtures/deltas/"

func readVector(t testing.TB, name string) []byte {
	data, err := os.ReadFile(vectors + name)
	require.NoError(t, err)
	return data
}

func vectorIdentity(t testing.TB) *snapshot.Identities {
	ids, err := snapshot.OpenIdentities(bytes.NewReader(readVector(t, "identity.txt")), nil)
	require.NoError(t, err)
	return ids
}

// vectorNames returns the names of the deltas, ending with the newest.
func vectorNames(t testing.TB) (names []delta.Name) {
	for o, err := range file.New(vectors+"store").List(t.Context(), snapshot.DeltaPrefix) {
		require.NoError(t, err)
		name, err := delta.ParseName(o.Name)
		require.NoError(t, err)
		names = append(names, name)
	}
	return names
}

// followVectors returns the entries that a reader adds to the snapshot, as in entries.txt.
func followVectors(t *testing.T, s snapshot.Store) (entries string, broken error) {
	o := delta.ResolveOptions{With: vectorIdentity(t), Trusted: strings.Fields(string(readVector(t, "signing.pub"))), ScratchDir: t.TempDir()}
	names, err := snapshot.List(t.Context(), s, "")
	require.NoError(t, err)
	m, _, err := snapshot.Load(t.Context(), s, names[0], o.Trusted)
	require.NoError(t, err)
	opened, err := snapshot.Fetch(t.Context(), s, m, o.With, o.ScratchDir)
	require.NoError(t, err)
	defer opened.Close()
	verified, err := snapshot.VerifyDir(opened, unlock.Key{})
	require.NoError(t, err)
	cluster, err := verified.State.Cluster()
	require.NoError(t, err)
	o.Roots, err = snapshot.ParseCertificates(cluster.RootCA.CACert)
	require.NoError(t, err)
	o.Base = delta.Base{Cluster: cluster.ID, Time: m.Created}
	o.Base.Tail, err = delta.TailOf(verified.Log)
	require.NoError(t, err)
	c, err := delta.Resolve(t.Context(), s, o)
	require.NoError(t, err)
	defer c.Close()
	for e, err := range c.Entries(0) {
		require.NoError(t, err)
		entries += fmt.Sprintf("%d %d %x\n", e.Index, e.Term, delta.PointOf(e).Digest)
	}
	return entries, c.Break
}

func TestDeltaVectors(t *testing.T) {
	dir, names, all := t.TempDir(), vectorNames(t), string(readVector(t, "entries.txt"))
	require.NoError(t, os.CopyFS(dir, os.DirFS(vectors+"store")))
	if got, broken := followVectors(t, file.New(dir)); got != all || broken != nil {
		t.Errorf("%v:\n%swant\n%s", broken, got, all)
	}
	allButLast := all[:strings.LastIndex(all[:len(all)-1], "\n")+1]
	for name, want := range map[string]error{
		"truncated": delta.ErrDamaged, "changed-header": delta.ErrDamaged, "other-name": delta.ErrDamaged,
		"newer-format": snapshot.ErrNewerFormat, "other-signer": snapshot.ErrUntrusted, "other-history": delta.ErrMissing,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, names[len(names)-1].String()), readVector(t, "refused/"+name), 0o600))
		if got, broken := followVectors(t, file.New(dir)); got != allButLast || !errors.Is(broken, want) {
			t.Errorf("%s: %v, want %v:\n%s", name, broken, want, got)
		}
	}
}

// TestOpenDeltaByHand runs the commands of docs/format.md on each vector.
func TestOpenDeltaByHand(t *testing.T) {
	for _, tool := range []string{"age", "zstd"} {
		if _, err := exec.LookPath(tool); err != nil {
			tier.Missing(t, "the command "+tool)
		}
	}
	_, script, _ := strings.Cut(string(readVector(t, "../../docs/format.md")), "```sh\n")
	script, _, _ = strings.Cut(script, "```")
	script = strings.NewReplacer("/mnt/backup/NAME.delta", `"$0/$1"`, "/root/identity.txt", `"$0/identity.txt"`).Replace(script)
	root, err := filepath.Abs(vectors)
	require.NoError(t, err)
	dir, printed := t.TempDir(), ""
	open := func(path string) error {
		cmd := exec.Command("bash", "-c", script+"cat entry-*", root, path)
		cmd.Dir = dir
		out, err := cmd.Output()
		printed += string(out)
		return err
	}
	for _, name := range vectorNames(t) {
		require.NoError(t, open("store/"+name.String()))
	}
	for want := range strings.SplitSeq(string(readVector(t, "entries.txt"))+"swarmdr-canary-last", "\n") {
		if !strings.Contains(printed, want) {
			t.Errorf("no %q", want)
		}
	}
	if open("refused/truncated") == nil {
		t.Error("a truncated delta opens")
	}
}

// Any input that is accepted as a trusted signer's delta contains the entry that was signed.
func FuzzParse(f *testing.F) {
	names, ids, trusted := vectorNames(f), vectorIdentity(f), strings.Fields(string(readVector(f, "signing.pub")))
	name := names[len(names)-1]
	f.Add(readVector(f, "store/"+name.String()))
	f.Fuzz(func(t *testing.T, object []byte) {
		if d, err := delta.Parse(name, object, trusted); err == nil {
			if entries, err := d.Open(ids); err != nil || len(entries) != 1 || !name.EndsAt(delta.PointOf(entries[0])) {
				t.Errorf("%v, %v", entries, err)
			}
		}
	})
}
