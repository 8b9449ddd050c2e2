package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// TestDirOfAStoppedEngine: DIR stands for a data root that its configuration names.
func TestDirOfAStoppedEngine(t *testing.T) {
	for _, c := range []struct{ name, config, in, want string }{
		{"data-root", `{"data-root": "DIR"}`, "moved/swarm/raft", "moved"},
		{"its older name", `{"graph": "DIR"}`, "moved/swarm/certificates/swarm-node.crt", "moved"},
		{"moved, with an old log where it was", `{"data-root": "DIR"}`, "usual/swarm/raft", ""},
		{"the usual one", `{"bridge": "none"}`, "usual/swarm/raft", "usual"},
		{"an empty configuration", "\n", "usual/swarm/raft", "usual"},
		{"no configuration", "", "usual/swarm/raft", "usual"},
		{"in no swarm", `{}`, "usual/swarm", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, dir := engineFilesIn(t, c.config)
			require.NoError(t, os.MkdirAll(filepath.Join(dir, c.in), 0o700))
			want := ""
			if c.want != "" {
				want = filepath.Join(dir, c.want, "swarm")
			}
			if got, err := f.swarmDir(); err != nil || got != want {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
		})
	}
	f, _ := engineFilesIn(t, `{"data-root": `)
	if dir, err := f.swarmDir(); err == nil || !strings.Contains(err.Error(), f.config) {
		t.Errorf("a malformed configuration: %q, %v", dir, err)
	}
}

func engineFilesIn(t *testing.T, config string) (f engineFiles, dir string) {
	t.Helper()
	dir = t.TempDir()
	f = engineFiles{config: filepath.Join(dir, "daemon.json"), root: filepath.Join(dir, "usual")}
	if config == "" {
		return f, dir
	}
	config = strings.ReplaceAll(config, "DIR", filepath.Join(dir, "moved"))
	require.NoError(t, os.WriteFile(f.config, []byte(config), 0o600))
	return f, dir
}

func TestLastOption(t *testing.T) {
	for line, want := range map[string]string{
		"dockerd -H fd://":                                 "",
		"dockerd --data-root /a -H fd://":                  "/a",
		"dockerd --data-root=/a --containerd=/run/c.sock":  "/a",
		"dockerd --data-root=/a -g /b":                     "/b",
		"dockerd --data-root":                              "",
		"dockerd --data-root-of-another=/a --config-file=": "",
	} {
		if got := lastOption(strings.Fields(line), "--data-root", "-g"); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

// What the engine is fromFlag when it is started counts, and not what was there before.
func TestDirOfAnEngineToldItsRoot(t *testing.T) {
	f, dir := engineFilesIn(t, "{}")
	f.fromFlag = filepath.Join(dir, "fromFlag")
	for _, d := range []string{"usual/swarm/raft", "fromFlag/swarm/raft"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, d), 0o700))
	}
	if got, err := f.swarmDir(); err != nil || got != filepath.Join(f.fromFlag, "swarm") {
		t.Errorf("%q, %v", got, err)
	}
}

// The files of this machine's engine are not those of another.
func TestDirOfAnotherEngine(t *testing.T) {
	for _, host := range []string{"unix:///nowhere.sock", "tcp://127.0.0.1:2375", "ssh://root@m1"} {
		if dir, err := New(config.Config{}, Options{DockerHost: host}).DirOnDisk(engine.ErrUnavailable); !errors.Is(err, ErrNoDir) || !errors.Is(err, engine.ErrUnavailable) {
			t.Errorf("%s: %q, %v", host, dir, err)
		}
	}
}

// A daemon that hangs is not waited for where its directory is on disk.
func TestDirOfAHangingEngine(t *testing.T) {
	hangs := func(ctx context.Context) (string, error) {
		select {
		case <-time.After(20 * time.Second):
			return "fromFlag", nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	for _, c := range []struct {
		name, onDisk, want string
		most               time.Duration
	}{
		{"on disk", "found", "found", answerTimeout},
		{"not on disk", "", "fromFlag", answerTimeout + 20*time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			dir, err := dirInTime(t.Context(), hangs, func(cause error) (string, error) {
				if c.onDisk == "" {
					return "", cause
				}
				return c.onDisk, nil
			})
			if took := time.Since(begin); err != nil || dir != c.want || took > c.most {
				t.Errorf("%s: %q after %s, %v", c.name, dir, took, err)
			}
		})
	}
}
