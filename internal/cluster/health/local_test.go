package health_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func inspect(t *testing.T, l *health.Inspector) health.Local {
	t.Helper()
	local, err := l.Inspect(t.Context())
	require.NoError(t, err)
	return local
}

func TestInspect(t *testing.T) {
	recorded := fixture.Copy(t, fixture.Autolock)
	dir, key := recorded.Dir, recorded.Key
	before := tree(t, filepath.Dir(dir))
	asked := 0
	l := health.NewInspector(health.LocalOptions{
		Version: "1", Dir: dir,
		Key: func(context.Context) (unlock.Key, error) { asked++; return key, nil },
		Status: func(context.Context) (engine.Status, error) {
			return engine.Status{Version: "28.5.2", Hostname: "m3", State: engine.StateLocked}, nil
		},
	})
	local := inspect(t, l)
	log, err := raftlog.Open(os.DirFS(dir), nil)
	require.NoError(t, err)
	if local.NodeID != log.Self().NodeID || local.Index != log.LastIndex() || local.Term != log.LastTerm() || local.Commit != log.HardState().Commit {
		t.Errorf("%+v", local)
	}
	if !local.Autolock || !local.KeyOpens || local.Key != quorum.KeyOpens || local.State != "locked" || local.Hostname != "m3" || local.ClusterID == "" {
		t.Errorf("%+v", local)
	}
	if local.DiskSize == 0 || local.FsyncMin <= 0 || local.Fsync < local.FsyncMin || local.LogBytes == 0 || local.DynamicAddr || len(local.Errors) > 0 {
		t.Errorf("%+v", local)
	}
	if life := local.CertificateNotAfter.Sub(local.CertificateNotBefore); life < 89*24*time.Hour || local.RootNotAfter.Before(local.CertificateNotAfter) {
		t.Errorf("certificates %+v", local)
	}
	inspect(t, l)
	if asked != 1 {
		t.Errorf("the key was asked for %d times", asked)
	}
	if after := tree(t, filepath.Dir(dir)); after != before {
		t.Errorf("before\n%s\nafter\n%s", before, after)
	}
}

// tree lists the files of a directory with their modes and times.
func tree(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil || name == dir {
			return err
		}
		b.WriteString(name + " " + info.Mode().String() + " " + info.ModTime().String() + "\n")
		return nil
	})
	require.NoError(t, err)
	return b.String()
}

func TestInspectKey(t *testing.T) {
	dir := fixture.Copy(t, fixture.Autolock).Dir
	other, err := unlock.GenerateKey()
	require.NoError(t, err)
	for name, c := range map[string]struct {
		key  func(context.Context) (unlock.Key, error)
		want quorum.KeyState
	}{
		"wrong":      {func(context.Context) (unlock.Key, error) { return other, nil }, quorum.KeyWrong},
		"no source":  {nil, quorum.KeyNone},
		"none":       {func(context.Context) (unlock.Key, error) { return unlock.Key{}, nil }, quorum.KeyNone},
		"vault down": {func(context.Context) (unlock.Key, error) { return unlock.Key{}, errors.New("vault is down") }, quorum.KeyUnknown},
	} {
		local := inspect(t, health.NewInspector(health.LocalOptions{Dir: dir, Key: c.key}))
		if local.Key != c.want || local.KeyOpens || !local.Autolock || strings.Contains(local.KeyError, other.Reveal()) {
			t.Errorf("%s: %q, %q", name, local.Key, local.KeyError)
		}
	}
	plain := fixture.Copy(t, fixture.Plain).Dir
	if local := inspect(t, health.NewInspector(health.LocalOptions{Dir: plain})); local.Autolock || local.Key != "" {
		t.Errorf("without autolock: %+v", local)
	}
}

// A rotated key changes the file, and the source is asked again.
func TestInspectSeesARotation(t *testing.T) {
	recorded := fixture.Copy(t, fixture.Autolock)
	dir, key := recorded.Dir, recorded.Key
	l := health.NewInspector(health.LocalOptions{Dir: dir, Key: func(context.Context) (unlock.Key, error) { return key, nil }})
	inspect(t, l)
	path := filepath.Join(dir, "certificates/swarm-node.key")
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	opened, err := unlock.OpenNodeKey(file, key)
	require.NoError(t, err)
	next, err := unlock.GenerateKey()
	require.NoError(t, err)
	if file, err = opened.Lock(next, opened.KEKVersion()+1); err != nil {
		t.Fatal(err)
	}
	require.NoError(t, os.WriteFile(path, file, 0o600))
	if local := inspect(t, l); local.Key != quorum.KeyWrong {
		t.Errorf("%q", local.Key)
	}
}

func TestInspectOfNoManager(t *testing.T) {
	worker := fixture.Copy(t, fixture.Worker).Dir
	for dir, want := range map[string]error{worker: raftlog.ErrWorkerDir, t.TempDir(): raftlog.ErrNotSwarmDir} {
		if _, err := health.NewInspector(health.LocalOptions{Dir: dir}).Inspect(t.Context()); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

func TestInspectReportsWhatIsMissing(t *testing.T) {
	dir := fixture.Copy(t, fixture.Plain).Dir
	for _, name := range []string{"certificates/swarm-root-ca.crt", "certificates/swarm-node.key"} {
		require.NoError(t, os.Remove(filepath.Join(dir, name)))
	}
	if err := os.WriteFile(filepath.Join(dir, "docker-state.json"), []byte(`{"AdvertiseAddr":""}`), 0o600); err != nil {
		t.Fatal(err)
	}
	local := inspect(t, health.NewInspector(health.LocalOptions{Dir: dir}))
	if !local.DynamicAddr || local.Key != quorum.KeyUnknown || len(local.Errors) != 1 || !strings.Contains(local.Errors[0], "swarm-root-ca.crt") {
		t.Errorf("%+v", local)
	}
}
