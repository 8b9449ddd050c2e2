package backup_test

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
)

// A script stands in for a restic that reads a pattern in another way.
func TestBackupHasTheFilesOfItsRecord(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for _, label := range []string{"=true", ".pause=false"} {
		tests[label] = func(t *testing.T) {
			w := newWorld(t, "n1")
			w.Deploy("app", volumetest.Labels("=true", label), volumetest.VolumeAt("uploads", "/up"))
			w.Write(w.Nodes["n1"].VolumeDir("uploads"), files{"kept": "1", "sub/dropped": "2"})
			time.Sleep(20 * time.Millisecond) // the clock of file systems is coarse

			cfg := &w.Nodes["n1"].Host.Config.Volumes
			script := fmt.Sprintf(`#!/bin/bash
for a; do args+=("$a"); [ "$a" != backup ] || args+=(--exclude dropped); done
exec %s "${args[@]}"`, cfg.Restic)
			cfg.Restic = t.TempDir() + "/restic"
			require.NoError(t, exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, cfg.Restic, script).Run())
			w.BackUp("it has 2 files to back up, but restic has stored 1")
			w.WantRecords(0)
		}
	}
	volumetest.Concurrently(t, tests)
}
