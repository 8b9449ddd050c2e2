package node_test

import (
	"crypto/rand"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestPruneMovesPackOfRestore prunes after the restore has read the index and the directories, when it asks for the files.
func TestPruneMovesPackOfRestore(t *testing.T) {
	tier.Need(t, tier.E2E)
	withEachRestic(t, func(r *rig) {
		var isArmed atomic.Bool
		var prune func()
		r.useBucket(func(request *http.Request) {
			isForPack := request.Method == http.MethodGet && strings.Contains(request.URL.Path, "/data/")
			hasDirectories := func() bool {
				found, _ := filepath.Glob(r.VolumeDir("restored") + "/.swarmdr-restore/*")
				return len(found) > 0
			}
			if isForPack && hasDirectories() && isArmed.CompareAndSwap(true, false) {
				prune()
			}
		})
		kept := files{"rows": strings.Repeat(rand.Text(), 10)}
		dir := r.start("app", kept)
		require.NoError(r.T, os.Symlink("rows", dir+"/link"))
		noise := make([]byte, 1<<20)
		_, _ = rand.Read(noise)
		r.write(dir, files{"expired": string(noise)})
		id, err := r.findSnapshot(r.must(backupOf(workload.Live, volume("app"))).Copies[0])
		require.NoError(r.T, err)
		require.NoError(r.T, os.Remove(dir+"/expired"))
		second := r.must(backupOf(workload.Live, volume("app"))).Copies[0]
		second.Parts[0].Data = volume("restored")

		prune = func() {
			if _, err := r.try(node.Request{Op: node.Forget, Snapshots: []string{id}}); err != nil {
				r.Error(err)
			}
		}
		isArmed.Store(true)
		r.must(r.restoreOf(second))
		if rows, err := os.ReadFile(r.VolumeDir("restored") + "/link"); string(rows) != kept["rows"] || isArmed.Load() {
			r.Errorf("got %q, %v; the prune is still due: %v", rows, err, isArmed.Load())
		}
	})
}
