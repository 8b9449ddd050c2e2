package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestServerThatHidesMissingKeys uses the restic in PATH. Versions from 0.15.2 cannot create a repository there.
func TestServerThatHidesMissingKeys(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newRig(t, 0)
	server := s3test.VersityGW(t)
	bucket := server.Bucket(t)
	hiding := s3test.HideMissing(t, server)
	r.Host.Config.Volumes.Restic = ""
	r.Host.Config.Stores = []config.Store{{URL: "s3://" + bucket + "/prod", Endpoint: hiding.Endpoint, Region: "us-east-1", CredentialsFile: server.CredentialsFile}}
	stores, err := r.Host.Stores()
	require.NoError(t, err)

	dir := r.start("app", files{"rows": "old"})
	first := r.must(backupOf(workload.Live, volume("app"))).Copies[0]
	r.write(dir, files{"rows": "the new ones"})
	second := r.must(backupOf(workload.Live, volume("app"))).Copies[0]

	id, err := volumes.FindSnapshot(t.Context(), stores[0], first.Repository, first.Parts[0].Snapshot)
	require.NoError(t, err)
	r.must(node.Request{Op: node.Forget, Snapshots: []string{id}})
	forgotten := first.Repository + "/snapshots/" + id
	if _, err := stores[0].Get(t.Context(), forgotten); !errors.Is(err, snapshot.ErrNotExist) {
		t.Errorf("reading the forgotten snapshot: %v", err)
	}
	require.NoError(t, stores[0].Delete(t.Context(), forgotten))
	if result := r.must(node.Request{Op: node.Verify, ReadData: true}); len(result.Verified) != 1 {
		t.Errorf("the check: %+v", result)
	}
	second.Parts[0].Data = volume("restored")
	r.must(r.restoreOf(second))
	r.want(r.VolumeDir("restored"), files{"rows": "the new ones"})
}

// withEachRestic runs a test with the restic in PATH and with the current one.
func withEachRestic(t *testing.T, test func(*rig)) {
	t.Run("installed", func(t *testing.T) { test(newRig(t, 0)) })
	t.Run("current", func(t *testing.T) {
		r := newRig(t, 0)
		r.Host.Config.Volumes.Restic = nodetest.CurrentRestic(t)
		test(r)
	})
}

// useCountingBucket returns the number of the listings of all snapshots.
func (r *rig) useCountingBucket(server *s3test.Server) *atomic.Int64 {
	var listings atomic.Int64
	r.useBucketOf(server, server.Bucket(r.T), func(request *http.Request) {
		if strings.HasSuffix(request.URL.Query().Get("prefix"), "/snapshots/") {
			listings.Add(1)
		}
	})
	return &listings
}

// TestBusyVolumeNeedsNoListing changes a file during each upload. restic then looks for a parent, and for the upload.
func TestBusyVolumeNeedsNoListing(t *testing.T) {
	withEachRestic(t, func(r *rig) {
		listings := r.useCountingBucket(s3test.Any(r.T))
		dir := r.startOn("ext4")
		r.write(dir, files{"constant": "the same", "busy": "at first"})
		log := filepath.Join(r.TempDir(), "log")
		script := fmt.Sprintf(`2i { echo "$*"; env; } >>%s; case "$*" in *' backup '*' %s') date +%%N >%[2]s/busy;; esac`, log, dir)
		require.NoError(r.T, exec.Command("sed", "-i", script, r.Host.Config.Volumes.Restic).Run())
		first := r.must(instantOf(bind(dir))).Copies[0]
		second := r.must(instantOf(bind(dir))).Copies[0]

		if got := listings.Load(); got > 0 {
			r.Errorf("the backups have listed all snapshots %d times", got)
		}
		calls, err := os.ReadFile(log)
		require.NoError(r.T, err)
		for text, want := range map[string]bool{"--parent " + first.Parts[0].Snapshot: true, " ls ": true, "rest:": false} {
			if strings.Contains(string(calls), text) != want {
				r.Errorf("restic's arguments and environment contain %q: %v", text, !want)
			}
		}
		if cached := r.stateFiles("restic-cache/*/snapshots/*/*"); len(cached) < len(first.SnapshotIDs())+len(second.SnapshotIDs()) {
			r.Errorf("restic's cache has only %d snapshots left", len(cached))
		}
		r.want(r.restoreElsewhere(second), nodetest.Files(r.T, dir))
	})
}

func TestRefusedUploadNamesTheCause(t *testing.T) {
	r := newRig(t, 0)
	server := s3test.MinIO(t)
	bucket := server.Bucket(t)
	r.useBucketOf(server, bucket, func(*http.Request) {})
	r.start("app", nil)
	r.backUpRows("first")
	keys, err := os.ReadFile(server.ReadOnlyCredentials(t, bucket))
	require.NoError(t, err)
	require.WriteFile(t, server.CredentialsFile, string(keys))
	r.fails("Access Denied", backupOf(workload.Live, volume("app")))
}

// useBucket makes a bucket the only store. before is called for each request.
func (r *rig) useBucket(before func(*http.Request)) {
	server := s3test.MinIO(r.T)
	r.useBucketOf(server, server.Bucket(r.T), before)
}

func (r *rig) useBucketOf(server *s3test.Server, bucket string, before func(*http.Request)) {
	target, err := url.Parse(server.Endpoint)
	require.NoError(r.T, err)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		before(request)
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, request)
	}))
	r.Cleanup(proxy.Close)
	r.Host.Config.Stores = []config.Store{{URL: "s3://" + bucket, Endpoint: proxy.URL, CredentialsFile: server.CredentialsFile}}
}

// TestRepositoryAfterAnEmptiedBucket removes all that the bucket does not protect.
func TestRepositoryAfterAnEmptiedBucket(t *testing.T) {
	tier.Need(t, tier.E2E)
	for name, isKeyLocked := range map[string]bool{"new key": false, "key that 103ffecc has locked": true} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 0)
			server := s3test.MinIO(t)
			r.useBucketOf(server, server.LockBucket(t), func(*http.Request) {})
			r.Host.Config.Stores[0].LockMode = "governance"
			r.Host.Config.Stores[0].LockFor = config.Duration(time.Hour)
			r.start("app", nil)
			first := r.backUpRows("first")

			store := r.firstStore().(*s3.Store)
			key, _, err := volumes.FindKey(t.Context(), store, first.Repository)
			if err != nil || !key.IsFast {
				t.Fatalf("got the key %+v and %v", key, err)
			}
			if isKeyLocked {
				require.NoError(t, store.Lock(t.Context(), first.Repository+"/keys/"+key.ID, time.Now().Add(2*time.Hour)))
			}
			for object, err := range store.List(t.Context(), first.Repository) {
				require.NoError(t, err)
				if err := store.Delete(t.Context(), object.Name); err != nil && !isKeyLocked {
					t.Errorf("an object of the repository stays: %v", err)
				}
			}

			second, third := r.backUpRows("second"), r.backUpRows("third")
			if second.Repository != third.Repository || (second.Repository != first.Repository) != isKeyLocked {
				t.Errorf("got the repositories %s, %s and %s", first.Repository, second.Repository, third.Repository)
			}
			r.want(r.restoreElsewhere(second), files{"rows": "second"})
		})
	}
}
