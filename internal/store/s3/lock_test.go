package s3_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// New objects are locked, in one piece and in parts. A resumed upload is locked
// for the whole time.
func TestPutLocks(t *testing.T) {
	server := s3test.Any(t)
	for _, mode := range []string{"governance", "compliance"} {
		for _, size := range []int{100, len(parts)} {
			o := server.Options(server.LockBucket(t))
			o.LockMode, o.LockFor = mode, time.Hour
			s := s3test.Open(t, o)
			if err := s.Put(t.Context(), name, fill(parts[:size])); err != nil {
				t.Fatal(err)
			}
			wantHeld(t, server, s, o)
		}
	}
}

func wantHeld(t *testing.T, server *s3test.Server, s *s3.Store, o s3.Options) {
	t.Helper()
	until, err := s.LockedUntil(t.Context(), name)
	if left := time.Until(until); err != nil || left < o.LockFor-time.Minute || left > o.LockFor {
		t.Errorf("%s: locked for %v, %v", o.LockMode, left, err)
	}
	if err := s.Delete(t.Context(), name); !errors.Is(err, snapshot.ErrLocked) {
		t.Errorf("%s: delete: %v", o.LockMode, err)
	}
	info, err := server.Client(t).StatObject(t.Context(), o.Bucket, name, minio.StatObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	err = server.Client(t).RemoveObject(t.Context(), o.Bucket, name, minio.RemoveObjectOptions{VersionID: info.VersionID})
	if err == nil {
		t.Errorf("%s: the server deleted a locked version", o.LockMode)
	}
}

func TestResumedPutLocksForTheWholeTime(t *testing.T) {
	server := s3test.Any(t)
	through, proxy := proxied(t, server)
	o := server.Options(server.LockBucket(t))
	o.Region, o.LockMode, o.LockFor = "us-east-1", "governance", time.Minute
	cutAt(t, o, through, proxy, 7, cuts["before"])
	o.LockFor = time.Hour
	s := s3test.Open(t, o)
	if err := s.Put(t.Context(), name, fill(parts)); err != nil {
		t.Fatal(err)
	}
	wantHeld(t, server, s, o)
}

func TestLegalHoldIsALock(t *testing.T) {
	server := s3test.Any(t)
	o := server.Options(server.LockBucket(t))
	s := s3test.Open(t, o)
	if err := s.Put(t.Context(), name, fill(nil)); err != nil {
		t.Fatal(err)
	}
	on := minio.LegalHoldEnabled
	if err := server.Client(t).PutObjectLegalHold(t.Context(), o.Bucket, name, minio.PutObjectLegalHoldOptions{Status: &on}); err != nil {
		t.Fatal(err)
	}
	if err := s.Delete(t.Context(), name); !errors.Is(err, snapshot.ErrLocked) {
		t.Errorf("got %v", err)
	}
}

// The manifest is removed first, so the bucket's refusal to delete the archive would come too late.
func TestLegalHoldOnArchiveKeepsSnapshot(t *testing.T) {
	server := s3test.Any(t)
	o := server.Options(server.LockBucket(t))
	o.LockMode = "governance"
	s := s3test.Open(t, o)
	held := snapshot.Candidate{Name: snapshot.NewName("c", "n", time.Now()), Size: 100}
	for _, object := range []string{held.Name.Archive(), held.Name.Manifest()} {
		require.NoError(t, s.Put(t.Context(), object, fill(parts[:held.Size])))
	}
	setHold := func(status minio.LegalHoldStatus) {
		t.Helper()
		require.NoError(t, server.Client(t).PutObjectLegalHold(t.Context(), o.Bucket, held.Name.Archive(), minio.PutObjectLegalHoldOptions{Status: &status}))
	}
	setHold(minio.LegalHoldEnabled)

	done, err := snapshot.Expire(t.Context(), s, &snapshot.Plan{Remove: []snapshot.Candidate{held}})
	require.NoError(t, err)
	entries, err := snapshot.Entries(t.Context(), s, "")
	if err != nil || len(done.Locked) != 1 || len(entries) != 1 || !entries[0].Manifest {
		t.Fatalf("the expiry gives %+v, and leaves %+v: %v", done, entries, err)
	}

	// A hold can be lifted at any time, so it does not replace the lock.
	until := time.Now().Add(time.Hour).Truncate(time.Second)
	for _, end := range []time.Time{until, until.Add(-time.Minute)} {
		_, err = snapshot.ExtendLocks(t.Context(), s, &snapshot.Plan{Keep: []snapshot.Kept{{Candidate: held}}}, end)
		require.NoError(t, err)
	}
	setHold(minio.LegalHoldDisabled)
	if got, err := s.LockedUntil(t.Context(), held.Name.Archive()); err != nil || !got.Equal(until) {
		t.Errorf("without the hold, the archive is locked until %s, want %s: %v", got, until, err)
	}
}

// versitygw's response to GetObjectRetention is unreadable, but the object's headers contain the same
// data. It never reuses the name of a deleted object.
func TestVersityGWLocks(t *testing.T) {
	server := s3test.VersityGW(t)
	o := server.Options(server.LockBucket(t))
	o.LockMode = "compliance"
	s := s3test.Open(t, o)
	if err := s.Put(t.Context(), name, fill(parts[:100])); err != nil {
		t.Fatal(err)
	}
	until := time.Now().Add(6 * time.Second).Truncate(time.Second) // long enough to be refused
	if err := s.Lock(t.Context(), name, until); err != nil {
		t.Fatal(err)
	}
	if got, err := s.LockedUntil(t.Context(), name); err != nil || !got.Equal(until) {
		t.Errorf("locked until %v, %v", got, err)
	}
	if err := s.Delete(t.Context(), name); !errors.Is(err, snapshot.ErrLocked) {
		t.Errorf("delete: %v", err)
	}
	time.Sleep(time.Until(until) + 200*time.Millisecond)
	if err := s.Delete(t.Context(), name); err != nil {
		t.Errorf("delete: %v", err)
	}
	err := s.Put(t.Context(), name, fill(parts[:100]))
	if !errors.Is(err, snapshot.ErrExist) || !errors.Is(err, s3.ErrDeletedName) || !strings.Contains(err.Error(), name) {
		t.Errorf("put after delete: %v", err)
	}
}

// A deleted object in a versioned bucket is not listed, and can be restored.
func TestDeleteLeavesAMarker(t *testing.T) {
	server := s3test.Any(t)
	o := server.Options(server.VersionedBucket(t))
	s := s3test.Open(t, o)
	if err := s.Put(t.Context(), name, fill(parts[:100])); err != nil {
		t.Fatal(err)
	}
	if err := s.Delete(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	if exists(t, s) || read(t, s) != nil {
		t.Error("the object is there")
	}
	versions, markers := 0, 0
	for v := range server.Client(t).ListObjectsIter(t.Context(), o.Bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		if v.IsDeleteMarker {
			markers++
		} else {
			versions++
		}
	}
	if versions != 1 || markers != 1 {
		t.Errorf("%d versions and %d markers", versions, markers)
	}
}

// A snapshot can be protected and unprotected repeatedly while it is locked. That includes a locked
// marker, as earlier releases wrote them.
func TestUnprotectUnderLock(t *testing.T) {
	const snap = snapshot.Name("c/n/20260101T000000.000Z")
	server := s3test.MinIO(t)
	for _, mode := range []string{"governance", "compliance"} {
		o := server.Options(server.LockBucket(t))
		o.LockMode, o.LockFor = mode, time.Hour
		s := s3test.Open(t, o)
		require.NoError(t, s.Put(t.Context(), snap.Archive(), fill(parts[:100])))
		require.NoError(t, s.Put(t.Context(), snap.Manifest(), fill(parts[:100])))
		for _, lockMarker := range []bool{false, true, false} {
			require.NoError(t, snapshot.Protect(t.Context(), s, snap, "test", "me"))
			if lockMarker {
				require.NoError(t, s.Lock(t.Context(), string(snap)+".keep", time.Now().Add(time.Hour)))
			}
			require.NoError(t, snapshot.Unprotect(t.Context(), s, snap))
			if left, err := snapshot.Protections(t.Context(), s, ""); err != nil || len(left) > 0 {
				t.Errorf("%s: markers %v, %v", mode, left, err)
			}
		}
		if err := s.Delete(t.Context(), snap.Manifest()); !errors.Is(err, snapshot.ErrLocked) {
			t.Errorf("%s: delete the manifest: %v", mode, err)
		}
	}
}

// versitygw cannot reuse a deleted name in a bucket with locks. The snapshot must not then be reported
// as protected.
func TestProtectAgainOnVersityGW(t *testing.T) {
	const snap = snapshot.Name("c/n/20260101T000000.000Z")
	server := s3test.VersityGW(t)
	o := server.Options(server.LockBucket(t))
	o.LockMode, o.LockFor = "compliance", time.Hour
	s := s3test.Open(t, o)
	require.NoError(t, s.Put(t.Context(), snap.Archive(), fill(parts[:100])))
	require.NoError(t, s.Put(t.Context(), snap.Manifest(), fill(parts[:100])))
	require.NoError(t, snapshot.Protect(t.Context(), s, snap, "test", "me"))
	require.NoError(t, snapshot.Unprotect(t.Context(), s, snap))
	if err := snapshot.Protect(t.Context(), s, snap, "test", "me"); errors.Is(err, snapshot.ErrExist) {
		t.Errorf("a snapshot without a marker counts as protected: %v", err)
	}
}
