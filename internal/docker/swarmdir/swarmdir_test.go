package swarmdir_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func open(t *testing.T, name string) (src *swarmdir.Source, dir string) {
	t.Helper()
	swarm := fixture.Copy(t, name)
	src, err := swarmdir.Open(swarm.Dir, swarm.Key)
	require.NoError(t, err)
	return src, swarm.Dir
}

func TestOpenMissingDirectory(t *testing.T) {
	if _, err := swarmdir.Open(filepath.Join(t.TempDir(), "swarm"), unlock.Key{}); !errors.Is(err, raftlog.ErrNotSwarmDir) {
		t.Errorf("got %v, want ErrNotSwarmDir", err)
	}
}

func TestSwarmKey(t *testing.T) {
	src, _ := open(t, fixture.Autolock)
	known, err := src.SwarmKey()
	require.NoError(t, err)
	if known.Fingerprint != src.Key.Fingerprint() || known.Version == 0 {
		t.Errorf("got %+v, want the fingerprint %s and a version", known, src.Key.Fingerprint())
	}
	src.Key = unlock.Key{}
	if _, err := src.SwarmKey(); !errors.Is(err, unlock.ErrLocked) {
		t.Errorf("without the unlock key: got %v, want ErrLocked", err)
	}
}

func TestReadNodeKey(t *testing.T) {
	manager, _ := open(t, fixture.Autolock)
	if _, info, err := swarmdir.ReadNodeKey(manager); err != nil || !info.Locked {
		t.Errorf("a locked manager: got %+v and %v", info, err)
	}
	worker := os.DirFS(filepath.Join(fixture.Dir(t, fixture.Worker), "swarm"))
	if _, _, err := swarmdir.ReadNodeKey(worker); !errors.Is(err, raftlog.ErrWorkerDir) {
		t.Errorf("a worker: got %v, want ErrWorkerDir", err)
	}
}

func TestClusterID(t *testing.T) {
	src, dir := open(t, fixture.Plain)
	log, err := src.Log()
	require.NoError(t, err)
	state, err := log.State(raftlog.StateOptions{})
	require.NoError(t, err)
	cluster, err := state.Cluster()
	require.NoError(t, err)
	cert, err := fs.ReadFile(src, nodecert.CertFile)
	require.NoError(t, err)

	const damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	for _, c := range []struct{ name, file, want string }{
		{"intact", string(cert), cluster.ID},
		{"damaged intermediate", string(cert) + damaged, cluster.ID},
		{"damaged leaf", damaged, ""},
		{"empty file", "", ""},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, nodecert.CertFile), []byte(c.file), 0o600))
		if got := swarmdir.ClusterID(src); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// tornKeyFS is a fake because a real dockerd cannot be made to write during a chosen read. The first
// failures reads of the node key return another file, which is not PEM.
type tornKeyFS struct {
	fs.FS
	failures, reads int
}

func (f *tornKeyFS) Open(name string) (fs.File, error) {
	if name == nodecert.KeyFile {
		f.reads++
		if f.reads <= f.failures {
			name = "docker-state.json"
		}
	}
	return f.FS.Open(name)
}

func TestLogRetriesOnlyALiveDirectory(t *testing.T) {
	for _, c := range []struct {
		name            string
		live            bool
		failures, reads int
		ok              bool
	}{
		{name: "transient error", live: true, failures: 3, reads: 4, ok: true},
		{name: "permanent error", live: true, failures: 99, reads: 4},
		{name: "snapshot", failures: 1, reads: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			src, _ := open(t, fixture.Autolock)
			files := &tornKeyFS{FS: src.FS, failures: c.failures}
			src.FS, src.Live = files, c.live
			if _, err := src.Log(); (err == nil) != c.ok || files.reads != c.reads {
				t.Errorf("%s: got %v after %d reads, want %d reads", c.name, err, files.reads, c.reads)
			}
		})
	}
}

func TestRefuseInside(t *testing.T) {
	src, dir := open(t, fixture.Plain)
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(filepath.Join(dir, nodecert.Dir), link))
	for parent, want := range map[string]error{
		dir:                        swarmdir.ErrInside,
		filepath.Join(dir, "raft"): swarmdir.ErrInside,
		link:                       swarmdir.ErrInside,
		filepath.Dir(dir):          nil,
	} {
		if err := src.RefuseInside(filepath.Join(parent, "plain.key")); !errors.Is(err, want) {
			t.Errorf("a file in %s: got %v, want %v", parent, err, want)
		}
	}
}
