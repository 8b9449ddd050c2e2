package node_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// historyRig has a repository with two backups that share a file.
type historyRig struct {
	*rig
	first, last node.Copy
}

func newHistoryRig(r *rig) *historyRig {
	r.start("app", files{"constant": rand.Text()})
	return &historyRig{rig: r, first: r.backUpRows("first"), last: r.backUpRows("the last")}
}

const (
	oldestPack = `"$(ls -t data/*/* | tail -1)"`
	newestPack = `"$(ls -t data/*/* | head -1)"`
)

func expiryOf(ids ...string) node.Request {
	return node.Request{Op: node.Forget, Snapshots: ids, Automatic: true}
}

func (r *rig) firstStore() snapshot.Store {
	stores, err := r.Host.Stores()
	require.NoError(r.T, err)
	return stores[0]
}

func (r *rig) findSnapshot(c node.Copy) (string, error) {
	return volumes.FindSnapshot(r.Context(), r.firstStore(), c.Repository, c.Parts[0].Snapshot)
}

func (r *rig) packs(c node.Copy) (names []string) {
	for o, err := range r.firstStore().List(r.Context(), c.Repository+"/data/") {
		require.NoError(r.T, err)
		names = append(names, o.Name)
	}
	return names
}

// expireFirst applies the retention to the first backup, and verifies that only it is gone, with some data.
func (l *historyRig) expireFirst() {
	l.Helper()
	id, err := l.findSnapshot(l.first)
	require.NoError(l.T, err)
	before := l.packs(l.first)
	cached := l.stateFiles("restic-cache/*/snapshots/*/" + id)[0]
	l.must(expiryOf(id))
	if _, err := os.Stat(cached); !errors.Is(err, os.ErrNotExist) {
		l.Errorf("restic's cache still has the expired snapshot: %v", err)
	}
	if _, err := l.findSnapshot(l.first); !errors.Is(err, volumes.ErrNotStored) {
		l.Errorf("the expired snapshot: %v", err)
	}
	if after := l.packs(l.first); len(after) >= len(before) {
		l.Errorf("%d of %d packs are left", len(after), len(before))
	}
	want := nodetest.Files(l.T, l.VolumeDir("app"))
	l.want(l.restoreElsewhere(l.last), want)
}

// abandonUpload lets a backup fail after its upload, and returns the file that notes the upload.
func (l *historyRig) abandonUpload() (note string) {
	request := instantOf(volume("app"))
	request.Timeout = time.Nanosecond
	database := l.VolumeDir("app") + "/WiredTiger" // other files would stay live
	require.WriteFile(l.T, database, "tables")
	defer os.Remove(database)
	script := fmt.Sprintf(`2i case "$*" in *' backup '*) touch '%s';; esac`, database)
	l.edit(script, l.Host.Config.Volumes.Restic) // an unchanged volume needs no pause
	l.fails("within a pause of", request)
	return l.stateFiles("volume-abandoned/*/*")[0]
}

func TestRetentionInEachKindOfStore(t *testing.T) {
	t.Run("directory", func(t *testing.T) { newHistoryRig(newRig(t, 1)).expireFirst() })
	t.Run("bucket", func(t *testing.T) {
		r := newRig(t, 0)
		r.useBucket(func(*http.Request) {})
		newHistoryRig(r).expireFirst()
	})
	t.Run("server that hides missing keys", func(t *testing.T) {
		r := newRig(t, 0)
		server := s3test.MinIO(t)
		r.Host.Config.Stores = []config.Store{{
			URL:             "s3://" + server.Bucket(t),
			Endpoint:        s3test.HideMissing(t, server).Endpoint,
			Region:          "us-east-1",
			CredentialsFile: server.CredentialsFile,
		}}
		l := newHistoryRig(r)
		l.must(expiryOf(strings.Repeat("0", 64))) // a snapshot of another store
		l.expireFirst()
	})
	t.Run("default retention", func(t *testing.T) {
		r := newRig(t, 0)
		server := s3test.MinIO(t)
		bucket := server.LockBucket(t)
		require.NoError(t, server.Client(t).SetObjectLockConfig(t.Context(), bucket, new(minio.Governance), new(uint(1)), new(minio.Days)))
		r.useBucketOf(server, bucket, func(*http.Request) {})
		newHistoryRig(r).expireFirst()
	})
}

func TestRetentionDeletesOnlySnapshots(t *testing.T) {
	l := newHistoryRig(newRig(t, 1))
	dir := filepath.Join(l.stores[0], l.first.Repository)
	before := nodetest.Files(t, dir)
	keys, err := os.ReadDir(filepath.Join(dir, "keys"))
	require.NoError(t, err)
	l.must(expiryOf("../keys/"+keys[0].Name(), "../config", "", fullID(l.rig, l.first)[:8], strings.Repeat("0", 64)))
	l.want(dir, before)
}

func TestRetentionRemovesDamagedSnapshot(t *testing.T) {
	l := newHistoryRig(newRig(t, 1))
	id := fullID(l.rig, l.first)
	l.spoil("echo damage > snapshots/" + id)
	l.must(expiryOf(id))
	if result := l.must(node.Request{Op: node.Verify, ReadData: true}); len(result.Verified) != 1 {
		t.Errorf("the check: %+v", result)
	}
}

func TestRetentionRemovesAbandonedSnapshot(t *testing.T) {
	l := newHistoryRig(newRig(t, 1))
	snapshots := func() int { return len(nodetest.Files(t, filepath.Join(l.stores[0], l.first.Repository, "snapshots"))) }
	before := snapshots()
	l.abandonUpload()
	if snapshots() == before {
		t.Fatal("the failed backup has left no snapshot")
	}
	l.expireFirst()
	if got := snapshots(); got != before-1 {
		t.Errorf("%d snapshots are left, want %d", got, before-1)
	}
}

// TestAbbreviatedAbandonedSnapshot has the notes that an emptied cache causes. Real collisions of eight digits are too rare for a
// test, so it makes backups until two IDs share their first digit.
func TestAbbreviatedAbandonedSnapshot(t *testing.T) {
	l := newHistoryRig(newRig(t, 1))
	note := l.abandonUpload()
	notes, abandoned := filepath.Split(note)
	require.NoError(t, os.Rename(note, notes+abandoned[:8]))
	seen := map[string]bool{}
	for {
		l.last = l.backUpRows("another one")
		digit := l.last.Parts[0].Snapshot[:1]
		if seen[digit] && digit != abandoned[:1] {
			require.WriteFile(t, notes+digit, "")
			break
		}
		seen[digit] = true
	}
	l.expireFirst()
	if _, err := volumes.FindSnapshot(t.Context(), l.firstStore(), l.last.Repository, abandoned); !errors.Is(err, volumes.ErrNotStored) {
		t.Errorf("the abandoned snapshot: %v", err)
	}
}

func (l *historyRig) edit(script, file string) {
	l.Helper()
	require.NoError(l.T, exec.Command("sed", "-i", script, file).Run())
}

func (l *historyRig) wantDamage() {
	l.Helper()
	if result := l.must(node.Request{Op: node.Verify}); len(result.Damage) != 1 || len(result.Verified) > 0 {
		l.Fatalf("after the damage: %+v", result)
	}
}

func (l *historyRig) spoil(script string) {
	l.Helper()
	spoil := exec.Command("sh", "-c", "chmod -R u+w . && "+script)
	spoil.Dir = filepath.Join(l.stores[0], l.first.Repository)
	require.NoError(l.T, spoil.Run())
}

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
				l := newHistoryRig(r)
				l.spoil(damage)
				before := l.packs(l.first)
				l.fails("the repository is damaged", node.Request{Op: node.Forget, Snapshots: []string{fullID(r, l.first)}})
				if after := l.packs(l.first); !slices.Equal(after, before) {
					t.Errorf("the packs have changed from %q to %q", before, after)
				}
				if next := l.backUpRows("again"); next.Repository == l.last.Repository {
					t.Error("the next backup has used the damaged repository")
				}
			})
		}
	}
}

func TestRetentionWaitsForCheck(t *testing.T) {
	l := newHistoryRig(newRig(t, 1))
	l.must(expiryOf(fullID(l.rig, l.first)))

	want := nodetest.Files(t, l.restoreElsewhere(l.last))
	l.backUpRows("its pack gets lost")
	l.spoil("rm " + newestPack)
	l.fails("the repository is damaged", expiryOf(fullID(l.rig, l.last)))
	l.want(l.restoreElsewhere(l.last), want)
	if next := l.backUpRows("again"); next.Repository == l.last.Repository {
		t.Error("the next backup has used the damaged repository")
	}
}
