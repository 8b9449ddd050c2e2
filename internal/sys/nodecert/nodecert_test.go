package nodecert_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

func TestReadFilesOfAnEngine(t *testing.T) {
	for name, role := range map[string]string{fixture.Plain: nodecert.ManagerRole, fixture.Worker: nodecert.WorkerRole} {
		dir := filepath.Join(fixture.Dir(t, name), "swarm")
		chain, err := nodecert.Read(filepath.Join(dir, nodecert.CertFile))
		require.NoError(t, err)
		roots, err := nodecert.ReadFS(os.DirFS(dir), nodecert.RootFile)
		require.NoError(t, err)
		require.NoError(t, chain[0].CheckSignatureFrom(roots[0]))
		if got := chain[0].Subject.OrganizationalUnit; !slices.Equal(got, []string{role}) {
			t.Errorf("%s has the roles %q, want %s", name, got, role)
		}
	}
	if _, err := nodecert.Read(filepath.Join(t.TempDir(), nodecert.CertFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: got %v", err)
	}
}

func TestParse(t *testing.T) {
	read := func(name string) []byte {
		data, err := os.ReadFile(filepath.Join(fixture.Dir(t, fixture.Plain), "swarm", name))
		require.NoError(t, err)
		return data
	}
	leaf := read(nodecert.CertFile)
	certs, err := nodecert.Parse(slices.Concat(leaf, read(nodecert.RootFile)))
	if err != nil || len(certs) != 2 || certs[0].IsCA || !certs[1].IsCA {
		t.Errorf("got %d certificates and %v, want the leaf and then the root", len(certs), err)
	}
	for name, data := range map[string][]byte{"no data": nil, "a key after the leaf": slices.Concat(leaf, read(nodecert.KeyFile))} {
		if _, err := nodecert.Parse(data); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
