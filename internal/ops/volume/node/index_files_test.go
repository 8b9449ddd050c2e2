package node_test

import (
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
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

// pretendIndexFiles sets the count of each repository.
func (r *rig) pretendIndexFiles(count int) {
	for _, name := range r.stateFiles("volume-index-files-*") {
		require.NoError(r.T, os.Truncate(name, int64(count)))
	}
}

func TestIndexFilesDoNotPileUp(t *testing.T) {
	r := newRig(t, 1)
	r.start("app", nil)
	first := r.backUpRows("first")
	for range 31 {
		r.backUpRows(rand.Text())
	}
	r.wantIndexFiles(first, 32)
	r.backUpRows("after the merge")
	last := r.backUpRows("last")
	r.wantIndexFiles(last, 3)
	if result := r.must(node.Request{Op: node.Verify, ReadData: true}); len(result.Verified) != 1 {
		t.Errorf("the check: %+v", result)
	}
	r.want(r.restoreElsewhere(first), files{"rows": "first"})
	r.want(r.restoreElsewhere(last), files{"rows": "last"})
}

func TestMergeWaitsForOtherBackups(t *testing.T) {
	r := newRig(t, 2)
	r.start("app", nil)
	r.backUpRows("1")
	r.pretendIndexFiles(32)
	other, err := durable.LockShared(t.Context(), r.stateFiles("volume-repository.lock")[0])
	require.NoError(t, err)
	r.wantIndexFiles(r.backUpRows("22"), 2)
	require.NoError(t, other.Close())
	r.wantIndexFiles(r.backUpRows("333"), 2)
}

func TestManyPacksPostponeMerge(t *testing.T) {
	r := newRig(t, 1)
	r.start("app", nil)
	r.backUpRows("1")
	r.must(node.Request{Op: node.Verify})
	edit := exec.Command("sed", "-i", `s/"packs":2\b/"packs":5000/`, r.stateFiles("volume-sample-*")[0])
	require.NoError(t, edit.Run())
	r.pretendIndexFiles(99)
	r.wantIndexFiles(r.backUpRows("22"), 2)
	r.wantIndexFiles(r.backUpRows("333"), 2)
}

func TestPruneRestartsCountOfIndexFiles(t *testing.T) {
	r := newRig(t, 1)
	r.start("app", nil)
	old := r.backUpRows("1")
	r.backUpRows("22")
	r.pretendIndexFiles(31)
	r.must(node.Request{Op: node.Forget, Snapshots: []string{fullID(r, old)}})
	r.backUpRows("333")
	r.wantIndexFiles(r.backUpRows("4444"), 3)
}

// TestKilledMergeKeepsBackup kills restic as soon as it has locked the repository.
func TestKilledMergeKeepsBackup(t *testing.T) {
	r := newRig(t, 1)
	r.start("app", nil)
	r.backUpRows("1")
	const kill = `2i case "$*" in *index?--quiet) restic "$@" & until ls "$2/locks" | grep -qx '[0-9a-f]*' || ! kill -0 $!; do :; done; kill -9 $!; wait; exit 1;; esac`
	require.NoError(t, exec.Command("sed", "-i", kill, r.Host.Config.Volumes.Restic).Run())
	r.pretendIndexFiles(32)
	r.backUpRows("22")
	r.want(r.restoreElsewhere(r.backUpRows("333")), files{"rows": "333"})
	warnings := slices.DeleteFunc(slices.Clone(r.events), func(text string) bool { return !strings.Contains(text, "are not merged") })
	if len(warnings) != 1 {
		t.Errorf("want one warning, got %q", warnings)
	}
}

// TestUnfinishedMergeIsNoDamage puts the old index files back, as if restic had been killed before it removed them.
func TestUnfinishedMergeIsNoDamage(t *testing.T) {
	r := newRig(t, 1)
	r.start("app", nil)
	old := r.backUpRows("1")
	kept := r.backUpRows("22")
	index := filepath.Join(r.stores[0], kept.Repository, "index")
	before := nodetest.Files(t, index)
	r.pretendIndexFiles(32)
	r.wantIndexFiles(r.backUpRows("333"), 2)
	r.write(index, before)
	if result := r.must(node.Request{Op: node.Verify}); len(result.Verified) != 1 {
		t.Errorf("the check: %+v", result)
	}
	r.must(node.Request{Op: node.Forget, Snapshots: []string{fullID(r, old)}})
	r.want(r.restoreElsewhere(kept), files{"rows": "22"})
}

func TestMergeHidesNoLostPack(t *testing.T) {
	for name, damage := range map[string]string{
		"lost data":     `rm "$(ls -S data/*/* | head -1)"`,
		"short data":    `truncate -s -1 "$(ls -S data/*/* | head -1)"`,
		"lost metadata": `rm "$(ls -S data/*/* | tail -1)"`,
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1)
			r.start("app", nil)
			first := r.backUpRows(strings.Repeat("a row\n", 10_000))
			r.must(node.Request{Op: node.Verify})
			spoil := exec.Command("sh", "-c", "chmod -R u+w . && "+damage)
			spoil.Dir = filepath.Join(r.stores[0], first.Repository)
			require.NoError(t, spoil.Run())
			r.pretendIndexFiles(32)
			// A lost parent may fail the backup. The manager requests the check in any case.
			r.write(r.VolumeDir("app"), files{"rows": "other"})
			_, _ = r.try(backupOf(workload.Live, volume("app")))
			if !slices.ContainsFunc(r.events, func(text string) bool { return strings.HasPrefix(text, "merging") }) {
				t.Fatalf("there was no merge: %q", r.events)
			}
			if result := r.must(node.Request{Op: node.Verify}); len(result.Damage) != 1 {
				t.Errorf("after the merge: %+v", result)
			}
		})
	}
}

// TestRestoreDuringMerge removes the index files after the restore has listed them. restic 0.14 asks for them for a minute.
func TestRestoreDuringMerge(t *testing.T) {
	tier.Need(t, tier.E2E)
	for name, program := range map[string]string{"installed": "", "current": nodetest.CurrentRestic(t)} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 0)
			r.Host.Config.Volumes.Restic = program
			var holdsNext atomic.Bool
			isHeld := make(chan struct{})
			isMerged := make(chan struct{})
			r.useBucket(func(request *http.Request) {
				if strings.Contains(request.URL.Path, "/index/") && holdsNext.CompareAndSwap(true, false) {
					close(isHeld)
					select {
					case <-isMerged:
					case <-t.Context().Done():
					}
				}
			})

			r.start("app", nil)
			first := r.backUpRows("first")
			first.Parts[0].Data = volume("restored")
			request := r.restoreOf(first)
			r.backUpRows("second")
			holdsNext.Store(true)
			restored := make(chan error, 1)
			go func() { _, err := r.try(request); restored <- err }()
			select {
			case <-isHeld:
			case err := <-restored:
				t.Fatalf("the restore has read no index file: %v", err)
			}
			r.pretendIndexFiles(32)
			r.backUpRows("the third")
			close(isMerged)
			require.NoError(t, <-restored)
			r.want(r.VolumeDir("restored"), files{"rows": "first"})
		})
	}
}
