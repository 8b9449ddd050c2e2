package node_test

import (
	"crypto/rand"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// backUpRows backs up the volume app with one file that has this text.
func (r *rig) backUpRows(text string) node.Copy {
	r.Helper()
	r.write(r.VolumeDir("app"), files{"rows": text})
	return r.must(backupOf(workload.Live, volume("app"))).Copies[0]
}

func (r *rig) wantIndexFiles(c node.Copy, want int) {
	r.Helper()
	for _, store := range r.stores {
		if names, _ := filepath.Glob(filepath.Join(store, c.Repository, "index/*")); len(names) != want {
			r.Fatalf("%s has %d index files, want %d", store, len(names), want)
		}
	}
}

func (r *rig) stateFiles(pattern string) []string {
	r.Helper()
	names, _ := filepath.Glob(filepath.Join(r.Host.Config.StateDir, pattern))
	if len(names) == 0 {
		r.Fatalf("no file in the state directory matches %s", pattern)
	}
	return names
}

func TestIndexFilesDoNotPileUp(t *testing.T) {
	r := newRig(t, 1)
	r.start("app", nil)
	first := r.backUpRows("first")
	addIndexFiles := func() {
		for range 10 {
			r.backUpRows(rand.Text())
		}
	}
	addIndexFiles()
	r.must(expiryOf())
	r.wantIndexFiles(first, 1)
	addIndexFiles()
	last := r.backUpRows("last")
	r.must(expiryOf())
	r.wantIndexFiles(last, 12) // the next prune is due tomorrow
	if result := r.must(node.Request{Op: node.Verify, ReadData: true}); len(result.Verified) != 1 {
		t.Errorf("the check: %+v", result)
	}
	r.want(r.restoreElsewhere(first), files{"rows": "first"})
	r.want(r.restoreElsewhere(last), files{"rows": "last"})
}

// TestRestoreDuringPrune removes the index files after the restore has listed them. restic 0.14 asks for them for a minute.
func TestRestoreDuringPrune(t *testing.T) {
	tier.Need(t, tier.E2E)
	for name, program := range map[string]string{"installed": "", "current": nodetest.CurrentRestic(t)} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 0)
			r.Host.Config.Volumes.Restic = program
			var holdsNext atomic.Bool
			isHeld := make(chan struct{})
			isPruned := make(chan struct{})
			r.useBucket(func(request *http.Request) {
				if strings.Contains(request.URL.Path, "/index/") && holdsNext.CompareAndSwap(true, false) {
					close(isHeld)
					select {
					case <-isPruned:
					case <-t.Context().Done():
					}
				}
			})

			r.start("app", nil)
			first := r.backUpRows("first")
			first.Parts[0].Data = volume("restored")
			request := r.restoreOf(first)
			second := r.backUpRows("second")
			holdsNext.Store(true)
			restored := make(chan error, 1)
			go func() { _, err := r.try(request); restored <- err }()
			select {
			case <-isHeld:
			case err := <-restored:
				t.Fatalf("the restore has read no index file: %v", err)
			}
			id, err := r.findSnapshot(second)
			require.NoError(t, err)
			r.must(expiryOf(id))
			close(isPruned)
			require.NoError(t, <-restored)
			r.want(r.VolumeDir("restored"), files{"rows": "first"})
		})
	}
}
