package node_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// largeRig has a repository that its node takes as large. It has passed restic's check, and has got one backup since.
type largeRig struct {
	*rig
	first, last node.Copy
	// checked is a file that each run of restic's check creates.
	checked string
}

func newLargeRig(r *rig) *largeRig {
	l := &largeRig{rig: r, checked: filepath.Join(r.TempDir(), "checked")}
	l.edit(fmt.Sprintf(`2i case "$*" in *' check '*) touch '%s';; esac`, l.checked), r.Host.Config.Volumes.Restic)
	r.start("app", files{"constant": rand.Text()})
	l.first = r.backUpRows("first")
	l.wantPass("in a small repository", true)
	l.edit(`s/"snapshots":1\b/"snapshots":51/`, r.stateFiles("volume-sample-*")[0])
	l.wantPass("without a note", true)
	l.last = r.backUpRows("the last")
	l.wantPass("after a backup", false)
	return l
}

func (l *largeRig) edit(script, file string) {
	l.Helper()
	require.NoError(l.T, exec.Command("sed", "-i", script, file).Run())
}

func (l *largeRig) wantPass(when string, withRestic bool) {
	l.Helper()
	if result := l.must(node.Request{Op: node.Verify}); len(result.Verified) != 1 {
		l.Fatalf("%s: %+v", when, result)
	}
	if hasRun := os.Remove(l.checked) == nil; hasRun != withRestic {
		l.Fatalf("%s, restic's check has run: %v", when, hasRun)
	}
}

func (l *largeRig) wantDamage() {
	l.Helper()
	if result := l.must(node.Request{Op: node.Verify}); len(result.Damage) != 1 || len(result.Verified) > 0 {
		l.Fatalf("after the damage: %+v", result)
	}
}

func (l *largeRig) spoil(script string) {
	l.Helper()
	spoil := exec.Command("sh", "-c", "chmod -R u+w . && "+script)
	spoil.Dir = filepath.Join(l.stores[0], l.first.Repository)
	require.NoError(l.T, spoil.Run())
}

const (
	oldestPack = `"$(ls -t data/*/* | tail -1)"`
	newestPack = `"$(ls -t data/*/* | head -1)"`
)

func TestLargeRepositoryIsCheckedOnceADay(t *testing.T) {
	l := newLargeRig(newRig(t, 1))
	l.pretendIndexFiles(32)
	l.wantIndexFiles(l.backUpRows("after a merge"), 2)
	l.wantPass("after a merge", false)
	l.must(node.Request{Op: node.Forget, Snapshots: []string{fullID(l.rig, l.first)}})
	l.wantPass("after a prune", false)

	require.WriteFile(t, l.stateFiles("volume-checked-*")[0], "null")
	l.wantPass("with a damaged note", true)
	l.wantPass("with a new note", false)
	l.edit(`s/"at": *"20/"at": "19/`, l.stateFiles("volume-sample-*")[0])
	l.wantPass("a day later", true)
}

func TestLargeRepositoryShowsLossAtOnce(t *testing.T) {
	for name, damage := range map[string]string{
		"lost old pack": "rm " + oldestPack,
		"lost new pack": "rm " + newestPack,
		"short pack":    "f=" + oldestPack + `; touch -r "$f" time; truncate -s -1 "$f"; touch -r time "$f"`,
		"lost index":    `rm "$(ls -t index/* | tail -1)"`,
		"lost key":      "rm keys/*",
	} {
		t.Run(name, func(t *testing.T) {
			l := newLargeRig(newRig(t, 1))
			l.spoil(damage)
			l.wantDamage()
		})
	}
}

// TestMergeOfLargeRepositoryHidesNoLoss also shows that a backup is complete although its parent has lost something.
func TestMergeOfLargeRepositoryHidesNoLoss(t *testing.T) {
	for name, pack := range map[string]string{
		"contents of a constant file": `ls -t data/*/* | tail -2 | xargs ls -S | tail -1`,
		"directories of the first":    `ls -t data/*/* | tail -2 | xargs ls -S | head -1`,
		"directories of the parent":   `ls -t data/*/* | head -2 | xargs ls -S | head -1`,
	} {
		t.Run(name, func(t *testing.T) {
			l := newLargeRig(newRig(t, 1))
			l.spoil(`rm "$(` + pack + `)"`)
			l.pretendIndexFiles(32)
			time.Sleep(time.Second) // an error about a younger file is taken for its replacement
			next := l.backUpRows("after a merge")
			counted, err := os.ReadFile(l.stateFiles("volume-index-files-*")[0])
			require.NoError(t, err)
			l.wantIndexFiles(next, 1+len(counted)) // the merged file, and one for each upload since
			l.want(l.restoreElsewhere(next), nodetest.Files(t, l.VolumeDir("app")))
			l.wantDamage()
		})
	}
}

// TestPruneHidesNoLoss is the evidence that a successful prune may stand for a check.
func TestPruneHidesNoLoss(t *testing.T) {
	const constantPack = `"$(ls -t data/*/* | tail -2 | xargs ls -S | tail -1)"`
	for name, damage := range map[string]string{
		"lost pack":  "rm " + constantPack,
		"short pack": "truncate -s -1 " + constantPack,
		"lost index": `rm "$(ls -t index/* | tail -1)"`,
	} {
		for _, version := range []string{"installed", "current"} {
			t.Run(name+"/"+version, func(t *testing.T) {
				r := newRig(t, 1)
				if version == "current" {
					r.Host.Config.Volumes.Restic = nodetest.CurrentRestic(t)
				}
				l := newLargeRig(r)
				l.spoil(damage)
				l.fails("restic forget", node.Request{Op: node.Forget, Snapshots: []string{fullID(r, l.first)}})
				l.wantDamage()
			})
		}
	}
}

// TestFailedBackupIsFollowedByCheck damages the cache. Only the check empties it, and restic 0.14 fails until then.
func TestFailedBackupIsFollowedByCheck(t *testing.T) {
	l := newLargeRig(newRig(t, 1))
	zero(t, filepath.Join(l.Host.Config.StateDir, "restic-cache/*/index/*/*"))
	if _, err := l.try(backupOf(workload.Live, volume("app"))); err != nil {
		l.wantPass("after a failed backup", true)
	}
	l.backUpRows("again")

	request := backupOf(workload.Dump, volume("app"))
	request.ServiceID, request.Command = "app", []string{"false"}
	l.fails("dump in", request)
	l.wantPass("after a failed dump", true)
}

// TestFailedCheckIsRepeated makes restic fail without a sign of damage, on the day of a sample.
func TestFailedCheckIsRepeated(t *testing.T) {
	l := newLargeRig(newRig(t, 1))
	l.edit(`2i exit 1`, l.Host.Config.Volumes.Restic)
	l.edit(`2i [ $1 = version ] && exec echo restic 0.14.0`, l.Host.Config.Volumes.Restic)
	if result := l.must(node.Request{Op: node.Verify, ReadData: true}); len(result.Problems) != 1 {
		t.Fatalf("want a failed check, got %+v", result)
	}
	l.edit(`2,3d`, l.Host.Config.Volumes.Restic)
	l.edit(`s/"snapshots":2\b/"snapshots":51/`, l.stateFiles("volume-sample-*")[0])
	l.wantPass("after a failed check", true)
}

// TestRetentionWaitsForCheck loses a pack before any listing has shown it.
func TestRetentionWaitsForCheck(t *testing.T) {
	l := newLargeRig(newRig(t, 1))
	l.must(expiryOf(fullID(l.rig, l.first)))
	require.NoError(t, os.Remove(l.checked))

	want := nodetest.Files(t, l.restoreElsewhere(l.last))
	l.backUpRows("its pack gets lost")
	l.spoil("rm " + newestPack)
	l.wantPass("after the loss", false)
	l.fails("the repository is damaged", expiryOf(fullID(l.rig, l.last)))
	l.want(l.restoreElsewhere(l.last), want)
	if next := l.backUpRows("again"); next.Repository == l.last.Repository {
		t.Error("the next backup has used the damaged repository")
	}
}
