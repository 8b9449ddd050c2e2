package ship_test

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// rig has a log that swarmkit's own code writes, in segments of 1 MiB, without dockerd, which does not
// replace a tail or drop a segment on demand.
type rig struct {
	*testing.T
	swarm     *swarmgen.Swarm
	dir       *file.Store
	options   ship.Options
	identity  *snapshot.Identities
	key       atomic.Pointer[unlock.Key]
	snapshots atomic.Int32
}

// withRig runs a test on a fake clock, which advances only while all goroutines wait.
func withRig(t *testing.T, o swarmgen.Options, test func(*testing.T, *rig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, newRig(t, o)) })
}

func newRig(t *testing.T, o swarmgen.Options) *rig {
	r := &rig{T: t, swarm: swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), o), dir: file.New(t.TempDir())}
	r.swarm.Secrets("first", 3)
	r.saveKey()
	// File times follow the real clock, on which the next key may be written within one tick.
	require.NoError(t, os.Chtimes(filepath.Join(r.swarm.Dir, "certificates"), time.Time{}, time.Now()))
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	r.identity, err = snapshot.OpenIdentities(strings.NewReader(identity), nil)
	require.NoError(t, err)
	node := r.swarm.NodeID()
	r.options = ship.Options{
		Dir: r.swarm.Dir, StateDir: t.TempDir(), Every: 20 * time.Millisecond, SpoolDir: t.TempDir(), SpoolMax: 1 << 30,
		Log:     slog.New(slog.NewTextHandler(t.Output(), nil)),
		Trusted: func(context.Context) ([]string, error) { return nil, nil },
		Key:     func(context.Context) (unlock.Key, error) { return *r.key.Load(), nil },
		Leader:  func(context.Context) (string, error) { return node, nil },
	}
	r.options.Recipients, err = snapshot.ParseRecipients([]string{recipient})
	require.NoError(t, err)
	r.options.Signer, _, err = snapshot.GenerateSigner("test")
	require.NoError(t, err)
	r.options.Snapshot = r.snapshot
	return r
}

func (r *rig) snapshot(ctx context.Context, _ bool) (string, []string, error) {
	history, err := delta.ReadHistory(ctx, r.dir, r.swarm.ClusterID(), delta.HistoryOptions{})
	if err != nil {
		return "", nil, err
	}
	m, err := snapshot.Backup(ctx, snapshot.BackupOptions{
		Identify: history.Identify,
		Dir:      r.swarm.Dir, ScratchDir: r.options.StateDir, Mode: snapshot.Hot, Key: *r.key.Load(),
		Store: r.dir, Recipients: r.options.Recipients, Signer: r.options.Signer,
	})
	if err != nil {
		return "", nil, err
	}
	r.snapshots.Add(1)
	return m.TimelineID(), []string{r.dir.URL()}, nil
}

// saveKey configures the unlock key that the swarm has now.
func (r *rig) saveKey() {
	key, _ := unlock.ParseKey(r.swarm.UnlockKey()) // zero without autolock
	r.key.Store(&key)
}

// flakyStore is a fake, because a directory cannot fail on demand. It counts requests, and
// fails them while it is down.
type flakyStore struct {
	snapshot.Store
	down     atomic.Bool
	requests atomic.Int32
}

func (s *flakyStore) Put(ctx context.Context, name string, fill func(io.Writer) error) error {
	s.requests.Add(1)
	if s.down.Load() {
		return errors.New("injected outage")
	}
	return s.Store.Put(ctx, name, fill)
}

func (s *flakyStore) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	s.requests.Add(1)
	if s.down.Load() {
		time.Sleep(10 * time.Millisecond) // Otherwise a retry without a delay would stop the fake clock.
		return func(yield func(snapshot.Object, error) bool) { yield(snapshot.Object{}, errors.New("injected outage")) }
	}
	return s.Store.List(ctx, prefix)
}

func (s *flakyStore) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	s.requests.Add(1)
	return s.Store.Get(ctx, name)
}

type running struct {
	*ship.Shipper
	store *flakyStore
	stop  func()
}

func (s running) first() rpc.ShippingStore { return s.Status().Stores[0] }

// launch starts a shipper. start also waits until it has caught up.
func (r *rig) launch(changes ...func(*ship.Options)) running {
	o, store := r.options, &flakyStore{Store: r.dir}
	o.Stores = []ship.Store{{Store: store}}
	for _, change := range changes {
		change(&o)
	}
	ctx, cancel := context.WithCancel(r.Context())
	var wg sync.WaitGroup
	s := running{ship.New(o), store, func() { cancel(); wg.Wait() }}
	s.DisableInotify()
	wg.Go(func() { s.Run(ctx) })
	r.Cleanup(s.stop)
	return s
}

func (r *rig) start(changes ...func(*ship.Options)) running {
	r.Helper()
	s := r.launch(changes...)
	r.awaitShipped(s)
	return s
}

// standbyOf configures a shipper as a follower's standby. It receives the leader's status until cut is
// set.
func standbyOf(leader running, cut *atomic.Bool) func(*ship.Options) {
	return func(o *ship.Options) {
		o.Leader = func(context.Context) (string, error) { return "another", nil }
		o.Peers = func(context.Context) []rpc.ShippingStatus {
			if cut.Load() {
				return nil
			}
			return []rpc.ShippingStatus{leader.Status()}
		}
	}
}

// waitFor checks a condition only between two steps of the shippers. During a step, the
// files are ahead of the status.
func (r *rig) waitFor(what string, ok func() bool) {
	r.Helper()
	require.Until(r, what, func() bool { synctest.Wait(); return ok() })
}

func (r *rig) awaitShipped(s running) {
	r.Helper()
	r.waitFor("the log is shipped", func() bool {
		store := s.first()
		return store.Position != nil && store.Position.Last.Index == r.swarm.Index() && store.Unshipped == 0
	})
}

func (r *rig) awaitRead(s running) {
	r.Helper()
	r.waitFor("the log is read", func() bool { return s.Status().Last == r.swarm.Index() })
}

// bulk writes about mib MiB of incompressible data.
func (r *rig) bulk(mib int) {
	for range 4 * mib {
		data := make([]byte, 256<<10)
		rand.Read(data)
		r.swarm.RemoveSecret(r.swarm.Secret("bulk", data))
	}
}

// base returns the end of the log, as a snapshot made now would have it.
func (r *rig) base() delta.Base {
	r.Helper()
	key, _ := unlock.ParseKey(r.swarm.UnlockKey())
	log, err := (&swarmdir.Source{FS: os.DirFS(r.swarm.Dir), Key: key}).Log()
	require.NoError(r, err)
	tail, err := delta.TailOf(log)
	require.NoError(r, err)
	return delta.Base{Cluster: r.swarm.ClusterID(), Time: time.Now(), Tail: tail}
}

// wantChain checks that a reader gets from a base to the end of the log, and that the number of
// snapshots is as expected.
func (r *rig) wantChain(from delta.Base, snapshots int32) {
	r.Helper()
	chain, err := delta.Resolve(r.Context(), r.dir, delta.ResolveOptions{Base: from, With: r.identity, ScratchDir: r.TempDir()})
	require.NoError(r, err)
	defer chain.Close()
	if tail := r.base().Tail; chain.Break != nil || chain.Last != tail[len(tail)-1] {
		r.Errorf("the chain ends at %d in term %d, the log at %d: %v", chain.Last.Index, chain.Last.Term, r.swarm.Index(), chain.Break)
	}
	if got := r.snapshots.Load(); got != snapshots {
		r.Errorf("%d snapshots, want %d", got, snapshots)
	}
}

func (r *rig) deltas(merged bool) (all []delta.Stored) {
	r.Helper()
	for d, err := range delta.List(r.Context(), r.dir, r.swarm.ClusterID(), merged, 0) {
		require.NoError(r, err)
		all = append(all, d)
	}
	return all
}

func (r *rig) spooledBytes() (total int64) {
	r.Helper()
	for o, err := range file.New(r.options.SpoolDir).List(r.Context(), "") {
		require.NoError(r, err)
		total += o.Size
	}
	return total
}
