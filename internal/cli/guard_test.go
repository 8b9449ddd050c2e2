package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

const guardConfig = `engine: {stop: ["false"], start: ["false"]}
state_dir: `

// TestGuardEnds: a guard that is told to end, as at the end of its host, does so,
// whether it waits for its backup or for its next try.
func TestGuardEnds(t *testing.T) {
	start, err := engine.StartTime(os.Getpid())
	require.NoError(t, err)
	t.Run("guarding", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := endOfGuard(t, ctx, start, io.Discard); !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
	})
	t.Run("between two tries", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		tried := 0
		said := writerFunc(func(p []byte) (int, error) {
			tried++
			cancel()
			return len(p), nil
		})
		if err := endOfGuard(t, ctx, start+1, said); err == nil || tried != 1 {
			t.Errorf("after %d tries: %v", tried, err)
		}
	})
}

// TestGuardPaths: systemd runs the guard in another directory than this process.
func TestGuardPaths(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("SWARMDR_CONFIG", "env.yaml")
	env, err := guardEnv()
	if err != nil || !slices.Contains(env, "SWARMDR_CONFIG="+dir+"/env.yaml") {
		t.Errorf("%q, %v", env, err)
	}
	for _, c := range []struct {
		keys       keyOptions
		configured string
		want       []string
	}{
		{keyOptions{host.UnlockKey{File: "key"}}, "other", []string{"--unlock-key-file", dir + "/key"}},
		{keyOptions{}, "other", []string{"--unlock-key-file", dir + "/other"}},
		{keyOptions{host.UnlockKey{File: "credential:key"}}, "", []string{"--unlock-key-file", "credential:key"}},
		{keyOptions{host.UnlockKey{Command: "cat key"}}, "other", []string{"--unlock-key-command", "cat key"}},
		{keyOptions{}, "", nil},
	} {
		argv, err := guardCommand("unix:///sock", &c.keys, config.Config{UnlockKeyFile: c.configured}, "config.yaml")
		require.NoError(t, err)
		got, want := argv[4:], append(c.want, "--config", dir+"/config.yaml")
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// endOfGuard is how the guard of this process ends; start is the process's own, or
// that of one that is gone.
func endOfGuard(t *testing.T, ctx context.Context, start uint64, said io.Writer) error {
	t.Helper()
	dir := t.TempDir()
	o := configOptions{host.ConfigFile{Path: filepath.Join(dir, "config.yaml")}}
	require.NoError(t, os.WriteFile(o.Path, []byte(guardConfig+dir+"\n"), 0o600))
	writeDown(t, dir, os.Getpid(), start)
	ended := make(chan error, 1)
	go func() {
		ended <- runGuard(ctx, &terminal.Streams{Err: said}, &o, &hostOptions{host.Host{URL: "unix://" + dir + "/none.sock"}}, &keyOptions{}, false)
	}()
	select {
	case err := <-ended:
		return err
	case <-time.After(tier.Patience):
		t.Fatal("it does not end")
	}
	return nil
}

// TestGuardUnit: systemd refuses a second unit of the same name, and a recovery may
// stop the engine twice.
func TestGuardUnit(t *testing.T) {
	if first, second := guardUnit(), guardUnit(); first == second {
		t.Errorf("both guards of a process are %s", first)
	}
}
