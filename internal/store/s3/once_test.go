package s3_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// unconditional starts a server without If-None-Match: gofakes3, which ignores
// signatures, behind a proxy that removes the header.
func unconditional(t testing.TB) *s3test.Server {
	through, proxy := proxied(t, s3test.Fake(t))
	proxy.with(func(_ http.ResponseWriter, r *http.Request, _ int) bool {
		r.Header.Del("If-None-Match")
		return false
	})
	return through
}

func TestWriteOnceWithoutConditions(t *testing.T) {
	server := unconditional(t)
	s := s3test.Open(t, server.Options(server.Bucket(t)))
	for _, size := range []int{100, len(parts)} {
		name := fmt.Sprintf("c/n/%d", size)
		if err := s.Put(t.Context(), name, fill(parts[:size])); err != nil {
			t.Fatal(err)
		}
		if err := s.Put(t.Context(), name, fill(parts[1:size])); !errors.Is(err, snapshot.ErrExist) {
			t.Errorf("second put: %v", err)
		}
	}
}

// Somebody overwrites the object at once, so it is not ours.
func TestOverwrittenAtOnce(t *testing.T) {
	server := s3test.Fake(t)
	through, proxy := proxied(t, server)
	o := through.Options(server.Bucket(t))
	proxy.with(func(w http.ResponseWriter, r *http.Request, _ int) bool {
		if r.Method != http.MethodPost || kind(r) != "uploadId" {
			return false
		}
		proxy.forward.ServeHTTP(w, r)
		_, err := server.Client(t).Client.PutObject(t.Context(), o.Bucket, name, strings.NewReader("theirs"), 6, minio.PutObjectOptions{DisableContentSha256: true})
		if err != nil {
			t.Error(err)
		}
		return true
	})
	if err := s3test.Open(t, o).Put(t.Context(), name, fill(parts)); !errors.Is(err, snapshot.ErrExist) {
		t.Errorf("got %v", err)
	}
}

// Another host resumes our upload and completes it first. The object then has our token and
// our size, but their bytes.
func TestCompletedByAnotherHost(t *testing.T) {
	server := s3test.MinIO(t)
	through, proxy := proxied(t, server)
	bucket := server.Bucket(t)
	other := s3test.Open(t, server.Options(bucket))
	overtake := sync.OnceValue(func() error { return other.Put(t.Context(), name, fill(snapshottest.Random(1, len(parts)))) })
	proxy.with(func(_ http.ResponseWriter, r *http.Request, _ int) bool {
		if r.Method == http.MethodPost && kind(r) == "uploadId" && overtake() != nil {
			t.Error(overtake())
		}
		return false
	})
	if err := s3test.Open(t, through.Options(bucket)).Put(t.Context(), name, fill(parts)); !errors.Is(err, snapshot.ErrExist) {
		t.Errorf("got %v", err)
	}
	wantWriter(t, other, 1)
}

// If several uploads in parts use one name, one wins and the others get
// ErrExist.
func TestRaceOfUploads(t *testing.T) {
	server := s3test.MinIO(t)
	for range 5 {
		s := s3test.Open(t, server.Options(server.Bucket(t)))
		wins := 0
		for i, err := range race([]*s3.Store{s, s, s, s, s}) {
			if err == nil {
				wins++
				wantWriter(t, s, i)
			} else if !errors.Is(err, snapshot.ErrExist) {
				t.Error(err)
			}
		}
		if wins != 1 {
			t.Errorf("%d won", wins)
		}
	}
}

// Several hosts may mistake each other's upload for an abandoned one. At most
// one wins, and its object or nothing is stored.
func TestRaceOfHosts(t *testing.T) {
	server := s3test.MinIO(t)
	for range 5 {
		o := server.Options(server.Bucket(t))
		hosts := []*s3.Store{s3test.Open(t, o), s3test.Open(t, o), s3test.Open(t, o)}
		wins := 0
		for i, err := range race(hosts) {
			if err == nil {
				wins++
				wantWriter(t, hosts[0], i)
			}
		}
		if wins > 1 || wins == 0 && exists(t, hosts[0]) {
			t.Errorf("%d won", wins)
		}
	}
}

func race(stores []*s3.Store) []error {
	var wg sync.WaitGroup
	errs := make([]error, len(stores))
	for i, s := range stores {
		wg.Go(func() {
			errs[i] = s.Put(context.Background(), name, slowly(snapshottest.Random(uint64(i), len(parts))))
		})
	}
	wg.Wait()
	return errs
}

func wantWriter(t *testing.T, s *s3.Store, i int) {
	t.Helper()
	if !bytes.Equal(read(t, s), snapshottest.Random(uint64(i), len(parts))) {
		t.Errorf("the object is not the one of writer %d", i)
	}
}

// slowly writes slowly enough for the others to start.
func slowly(b []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		for n := 0; n < len(b); n += 1 << 20 {
			if _, err := w.Write(b[n : n+1<<20]); err != nil {
				return err
			}
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	}
}

// An upload with another part size is not resumed, because the object's metadata
// has the size.
func TestOtherPartSizeRestartsUpload(t *testing.T) {
	server := s3test.Any(t)
	through, proxy := proxied(t, server)
	o := server.Options(server.Bucket(t))
	o.Region = "us-east-1"
	cutAt(t, o, through, proxy, 7, cuts["before"])
	o.PartSize = 6 << 20
	s := s3test.Open(t, o)
	if err := s.Put(t.Context(), name, fill(parts)); err != nil {
		t.Fatal(err)
	}
	info, err := server.Client(t).StatObject(t.Context(), o.Bucket, name, minio.StatObjectOptions{})
	if got := info.UserMetadata["Swarmdr-Part"]; err != nil || got != fmt.Sprint(o.PartSize) {
		t.Errorf("the recorded part size is %q bytes, %v", got, err)
	}
	if uploads, _ := unfinished(t, server, o); uploads != 0 {
		t.Errorf("%d uploads are left", uploads)
	}
	if !bytes.Equal(read(t, s), parts) {
		t.Error("the data read back differs")
	}
}

// A server that accepts a lock and ignores it does not lock.
func TestLockThatDoesNotHold(t *testing.T) {
	server := s3test.Any(t)
	through, proxy := proxied(t, server)
	o := through.Options(server.Bucket(t))
	o.LockMode = "governance"
	s := s3test.Open(t, o)
	if err := s.Put(t.Context(), name, fill(nil)); err != nil {
		t.Fatal(err)
	}
	proxy.with(func(w http.ResponseWriter, r *http.Request, _ int) bool {
		if kind(r) == "object-lock" {
			io.WriteString(w, "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
		}
		return kind(r) == "object-lock" || kind(r) == "retention"
	})
	if err := s.Lock(t.Context(), name, time.Now().Add(time.Hour)); !errors.Is(err, snapshot.ErrNoLock) {
		t.Errorf("got %v", err)
	}
}
