package s3_test

import (
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/pkg/delta"
)

// The server is a fake because MinIO has no class with a minimum size.
func TestSmallObjectsAvoidClassesWithMinimums(t *testing.T) {
	server := s3test.Fake(t)
	through, proxy := proxied(t, server)
	var class atomic.Value
	proxy.with(func(_ http.ResponseWriter, r *http.Request, _ int) bool {
		if c := r.Header.Get("X-Amz-Storage-Class"); c != "" {
			class.Store(c)
		}
		return false
	})
	o := through.Options(server.Bucket(t))
	o.StorageClass = "STANDARD_IA"
	s := s3test.Open(t, o)
	require.NoError(t, s.Ready(t.Context()))
	if class.Load() != o.StorageClass {
		t.Errorf("Ready has tried the class %v", class.Load())
	}
	deltaName := func(index uint64, merged bool) string {
		return delta.Name{Cluster: "c", Merged: merged, First: index, Last: index, Digest: "0123456789abcdef"}.String()
	}
	for _, c := range []struct {
		name string
		size int
		want string
	}{
		{deltaName(1, false), 2 << 10, "STANDARD"},
		{deltaName(2, false), 1 << 20, "STANDARD"},
		{deltaName(3, false), len(parts), "STANDARD"},
		{deltaName(4, true), 128<<10 - 1, "STANDARD"},
		{deltaName(5, true), 128 << 10, "STANDARD_IA"},
		{"c/n/manifest", 2 << 10, "STANDARD"},
		{"c/n/archive", len(parts), "STANDARD_IA"},
	} {
		class.Store("")
		require.NoError(t, s.Put(t.Context(), c.name, fill(parts[:c.size])))
		if class.Load() != c.want {
			t.Errorf("%s of %d bytes has the class %q, want %s", c.name, c.size, class.Load(), c.want)
		}
	}
}

func TestExpireStopsAtLockedDeltas(t *testing.T) {
	const free, locked = 20, 100
	server := s3test.Any(t)
	through, proxy := proxied(t, server)
	o := through.Options(server.LockBucket(t))
	w := deltatest.New(t, "")
	w.Store = s3test.Open(t, o)
	sealer, err := delta.NewSealer("c", "n", w.Recipients, w.Signer)
	require.NoError(t, err)
	log := []delta.Entry{{Index: 1, Term: 1, Time: time.Now()}}
	for i := range free + locked {
		if i == free {
			o.LockMode, o.LockFor = "compliance", time.Hour
			w.Store = s3test.Open(t, o)
		}
		log = append(log, delta.Entry{Index: log[i].Index + 1, Term: 1, Time: log[0].Time})
		w.Put(sealer, delta.Batch{Prev: delta.PointOf(log[i]), Entries: log[i+1:], Leadership: 1})
	}
	w.Put(sealer, delta.Batch{Prev: delta.PointOf(log[0]), Entries: log[1:], Leadership: 1, Merged: true})
	expire := func() delta.Expired {
		plan, err := delta.PlanExpiry(t.Context(), w.Store, "c", nil, time.Hour, time.Now())
		require.NoError(t, err)
		proxy.with(nil)
		done, err := delta.Expire(t.Context(), w.Store, plan, nil)
		require.NoError(t, err)
		return done
	}
	if done := expire(); done.Removed != free || done.Locked+done.Deferred != locked {
		t.Errorf("first run: %+v", done)
	}
	done, requests := expire(), proxy.requests()
	if done.Locked+done.Deferred != locked || len(requests) > 17 || proxy.count("HEAD object") != len(requests) {
		t.Errorf("second run: %+v after the requests %q", done, requests)
	}
}

// MinIO lets a client set the time of a version, and applies the rule when it lists versions.
func TestDocumentedLifecycleRule(t *testing.T) {
	page, err := os.ReadFile("../../../docs/buckets.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Buckets with versions\n")
	_, text, _ := strings.Cut(section, "```json\n")
	var rule lifecycle.Configuration
	require.NoError(t, json.NewDecoder(strings.NewReader(text)).Decode(&rule))

	server := s3test.MinIO(t)
	bucket, client := server.VersionedBucket(t), server.Client(t).Client
	longAgo := time.Now().AddDate(-1, 0, 0)
	for key, deleted := range map[string]time.Time{"prod/current": {}, "prod/expired": longAgo.Add(time.Hour), "prod/recent": time.Now(), "other": longAgo.Add(time.Hour)} {
		_, err := client.PutObject(t.Context(), bucket, key, strings.NewReader("x"), 1, minio.PutObjectOptions{Internal: minio.AdvancedPutOptions{SourceMTime: longAgo}})
		require.NoError(t, err)
		if !deleted.IsZero() {
			require.NoError(t, client.RemoveObject(t.Context(), bucket, key, minio.RemoveObjectOptions{Internal: minio.AdvancedRemoveOptions{ReplicationMTime: deleted}}))
		}
	}
	require.NoError(t, client.SetBucketLifecycle(t.Context(), bucket, &rule))
	want := []string{"other", "other", "prod/current", "prod/recent", "prod/recent"} // a version and its delete marker
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		var left []string
		for v := range client.ListObjectsIter(t.Context(), bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
			require.NoError(t, v.Err)
			left = append(left, v.Key)
		}
		if slices.Equal(left, want) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the versions are %q, want %q", left, want)
		}
	}
}
