package snapshot_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// shelf is a store of signed snapshots with meaningless archives.
type shelf struct {
	*erasingStore
	signer, verifier string
}

// erasingStore records deletions and the reads before them, fails for chosen
// objects, and has locks.
type erasingStore struct {
	snapshot.Store
	deleted  []string
	fail     map[string]error
	mu       sync.Mutex // guards the locks
	locks    map[string]time.Time
	onDelete func(name string)
	// LockedUntil fails for this object.
	lockFault string
}

func (s *erasingStore) Delete(ctx context.Context, name string) error {
	if s.onDelete != nil {
		s.onDelete(name)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.fail[name]; err != nil {
		return err
	}
	s.deleted = append(s.deleted, name)
	return s.Store.Delete(ctx, name)
}

func (s *erasingStore) Lock(_ context.Context, name string, until time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.locks[name] = until
	return nil
}

func (s *erasingStore) LockedUntil(_ context.Context, name string) (time.Time, error) {
	if name == s.lockFault {
		return time.Time{}, errFault
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.locks[name], nil
}

func newShelf(t testing.TB) *shelf {
	t.Helper()
	signer, verifier := newSigner(t)
	mem := &erasingStore{Store: snapshottest.NewMem(), fail: map[string]error{}, locks: map[string]time.Time{}}
	return &shelf{mem, signer, verifier}
}

// add stores a snapshot, n hours old.
func (s *shelf) add(t testing.TB, cluster, node string, hours int) snapshot.Name {
	t.Helper()
	return s.addSigned(t, cluster, node, hours, s.signer)
}

func (s *shelf) addSigned(t testing.TB, cluster, node string, hours int, signer string) snapshot.Name {
	t.Helper()
	return s.addNaming(t, cluster, node, hours, signer, "")
}

// addNaming stores a snapshot whose manifest names a signer, which may differ from the actual signer.
func (s *shelf) addNaming(t testing.TB, cluster, node string, hours int, signer, named string) snapshot.Name {
	t.Helper()
	name := aged(cluster, node, hours)
	data := []byte("age-encryption.org/v1\n" + strings.Repeat("x", 100+hours%50))
	put(t, s, name.Archive(), data)
	m := testManifest()
	m.Name, m.Created, m.Signer = name, name.Time(), named
	m.Contents.ClusterID, m.Contents.NodeID = cluster, node
	m.Files[0].SHA256 = fmt.Sprintf("%x", sha256.Sum256(nil))
	m.SealedSize, m.SealedSHA256 = int64(len(data)), fmt.Sprintf("%x", sha256.Sum256(data))
	put(t, s, name.Manifest(), sign(t, m, signer))
	return name
}

func aged(cluster, node string, hours int) snapshot.Name {
	return snapshot.NewName(cluster, node, time.Now().Add(-time.Duration(hours)*time.Hour))
}

// addAll stores snapshots of manager n, 1 to count hours old, and returns their
// names, the youngest first.
func (s *shelf) addAll(t testing.TB, cluster string, count int) []snapshot.Name {
	t.Helper()
	var names []snapshot.Name
	for hours := range count {
		names = append(names, s.add(t, cluster, "n", hours+1))
	}
	return names
}

func (s *shelf) plan(t testing.TB, policy snapshot.Policy) *snapshot.Plan {
	t.Helper()
	policy.AllowShrink = true
	plan, err := snapshot.PlanExpiry(t.Context(), s, "", policy, []string{s.verifier}, time.Now())
	require.NoError(t, err)
	return plan
}

func (s *shelf) expire(t testing.TB, plan *snapshot.Plan) *snapshot.Expired {
	t.Helper()
	done, err := snapshot.Expire(t.Context(), s, plan)
	require.NoError(t, err)
	return done
}

// objects returns the names of all stored objects, without those of other kinds.
func (s *shelf) objects(t testing.TB) []string {
	t.Helper()
	all := []string{}
	for o, err := range s.List(t.Context(), "") {
		require.NoError(t, err)
		all = append(all, o.Name)
	}
	return all
}

// wantStored checks that exactly these snapshots are stored, complete, and the
// extra objects.
func (s *shelf) wantStored(t testing.TB, names []snapshot.Name, extra ...string) {
	t.Helper()
	want := extra
	for _, n := range names {
		want = append(want, n.Archive(), n.Manifest())
	}
	slices.Sort(want)
	if got := s.objects(t); !slices.Equal(got, want) {
		t.Errorf("stored\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func wantNames(t testing.TB, what string, got []snapshot.Name, want ...snapshot.Name) {
	t.Helper()
	got = slices.Sorted(slices.Values(got))
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func mustPut(t testing.TB, s snapshot.Store, name string) {
	t.Helper()
	require.NoError(t, s.Put(t.Context(), name, func(io.Writer) error { return nil }))
}
