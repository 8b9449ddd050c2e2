package node_test

import (
	"errors"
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

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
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

// TestCurrentResticFindsParentWithoutListing is the reason why docs/volumes.md recommends it for large volumes.
func TestCurrentResticFindsParentWithoutListing(t *testing.T) {
	r := newRig(t, 0)
	r.Host.Config.Volumes.Restic = nodetest.CurrentRestic(t)
	arguments := filepath.Join(t.TempDir(), "arguments")
	require.NoError(t, exec.Command("sed", "-i", `2i echo "$*" >`+arguments, r.Host.Config.Volumes.Restic).Run())
	var listings atomic.Int64
	r.useBucket(func(request *http.Request) {
		if strings.HasSuffix(request.URL.Query().Get("prefix"), "/snapshots/") {
			listings.Add(1)
		}
	})
	r.start("app", nil)
	first := r.backUpRows("first")
	listings.Store(0)
	r.backUpRows("second")
	last, err := os.ReadFile(arguments)
	require.NoError(t, err)
	if !strings.Contains(string(last), "--force=false --parent "+first.Parts[0].Snapshot) || listings.Load() > 0 {
		t.Errorf("%d listings of the snapshots by restic %s", listings.Load(), last)
	}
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
