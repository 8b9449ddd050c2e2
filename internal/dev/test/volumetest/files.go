package volumetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// writeBusyFiles makes sure that the BusyFiles change during each upload, however short that is.
func (w *World) writeBusyFiles(step string) {
	if strings.HasPrefix(step, "copying ") {
		for path := range w.BusyFiles.Range {
			WriteTime(path.(string))
		}
	}
}

func WriteTime(path string) {
	_ = os.WriteFile(path, []byte(time.Now().Format(time.StampNano)), 0o600) // a restore may have moved its directory
}

var Sqlite = "SQLite format 3\x00" + strings.Repeat("\x00", 512-16)

// WriteProgram leaves the writing to another process, because a fork of this one would keep the file busy.
func (w *World) WriteProgram(path, script string) {
	require.NoError(w, exec.Command("sh", "-c", `printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod +x "$0"`, path, script).Run())
}

func (w *World) MountMemory(dir, options string) {
	tier.NeedRoot(w.T)
	require.NoError(w, os.MkdirAll(dir, 0o755))
	require.NoError(w, syscall.Mount("tmpfs", dir, "tmpfs", 0, options))
	w.Cleanup(func() { require.NoError(w, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// NewerPhoto has the size of the one in the backup, so that it does not look like a loss.
var NewerPhoto = strings.ToUpper(Photos["photo"])

func (w *World) Uploads() string { return w.Nodes["n1"].VolumeDir("uploads") }

var Photos = Files{"photo": strings.Repeat("pixel", 2000)}

type Files = map[string]string

func (w *World) Write(dir string, contents Files) {
	for name, text := range contents {
		require.WriteFile(w.T, filepath.Join(dir, name), text)
	}
}

// Empty repeats, because FUSE keeps a deleted file under another name until its last close has arrived.
func (w *World) Empty(dir string) {
	require.Eventually(w, dir+" is empty", func() error {
		entries, err := os.ReadDir(dir)
		require.NoError(w, err)
		for _, e := range entries {
			if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			return fmt.Errorf("it has %v", left)
		}
		return nil
	})
}

func (w *World) Want(dir string, want Files) {
	w.Helper()
	if diff := cmp.Diff(want, nodetest.Files(w.T, dir)); diff != "" {
		w.Errorf("the files in %s differ:\n%s", dir, diff)
	}
}
