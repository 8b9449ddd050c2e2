// Package ship sends the raft log of a running manager to stores as it is written, in the deltas of
// package delta.
//
// A [Shipper] runs on each manager. All of them follow their own log, but for each store only the
// first working shipper uploads: the leader's comes first, then the others by node ID. The standbys
// get the store's position from that shipper, so they take over without querying the store. This needs
// no consensus: two active shippers only store the same entries twice.
//
// Entries that a new leader replaces are shipped again, and the newer leader's entries take precedence.
// After 5,000 entries, 4 MiB or an hour, one upload repeats the small deltas as a merged delta. To keep
// replays short, a snapshot follows after 100,000 entries, and with the first write after a day, but
// never without a leader. Every minute, the active shipper audits whether a recovery from each store would
// reach its uploads. The audit decrypts nothing.
//
// One goroutine owns all state. Work that can block, such as a snapshot or a request to a store or a
// peer, runs in another goroutine and hands its result back: see session.start.
package ship

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Options configure a shipper. CheckDir, Touch, Watch, Peers and FreeMemory are optional. The functions may be
// called concurrently, and must return when their context is done.
type Options struct {
	Dir      string // the swarm directory
	StateDir string
	// Every is the minimum time between two uploads to one store.
	Every      time.Duration
	Stores     []Store
	Recipients *snapshot.Recipients
	Signer     string
	// Trusted returns the verifiers of the other managers. An empty list disables signature checks.
	Trusted func(context.Context) ([]string, error)
	// SpoolDir keeps at most SpoolMax bytes of deltas for stores that are unavailable.
	SpoolDir string
	SpoolMax int64
	// Key returns the unlock key, or the zero key if none is configured.
	Key func(context.Context) (unlock.Key, error)
	// Leader returns the node ID of the leader, or an error if this manager knows none.
	Leader func(context.Context) (string, error)
	// Snapshot makes a hot snapshot. It returns the ID of its timeline, and the URLs of the stores
	// that have it. With barrier, it writes to the swarm first, which distinguishes a log that has
	// lost entries from one that lags.
	Snapshot func(ctx context.Context, barrier bool) (timeline string, stored []string, err error)
	// CheckDir returns an error if dockerd no longer uses the swarm directory, whose log would merely look idle.
	CheckDir func(ctx context.Context, dir string) error
	// Touch makes a write to the swarm that leaves nothing behind.
	Touch func(context.Context) error
	// Watch sends to changed when the files in dir may have changed, until ctx is done. The default
	// uses inotify, on which a simulation in virtual time cannot wait.
	Watch func(ctx context.Context, dir string, changed chan<- struct{})
	// Peers returns the status of the other shippers that answer in time.
	Peers func(context.Context) []rpc.ShippingStatus
	// FreeMemory returns unused memory to the system.
	FreeMemory func()
	Log        *slog.Logger
}

// Store is a store to ship to.
type Store struct {
	snapshot.Store
	// Endpoint distinguishes buckets with the same name on different servers.
	Endpoint string
}

// Shipper ships the log of one manager. Status may be called while it runs.
type Shipper struct {
	Options
	status atomic.Pointer[published]
	// openEvents is openInotify. Tests on a fake clock cannot block on a real file.
	openEvents func(dir string) (*os.File, error)
}

// New returns a shipper that does nothing before Run.
func New(o Options) *Shipper {
	s := &Shipper{Options: o, openEvents: openInotify}
	if s.Watch == nil {
		s.Watch = s.watch
	}
	if s.CheckDir == nil {
		s.CheckDir = func(context.Context, string) error { return nil }
	}
	s.publishStopped("")
	return s
}

// Run ships until ctx is done, and then flushes the remaining entries for a few seconds. It continues
// after any failure, which it logs and reports in Status.
func (s *Shipper) Run(ctx context.Context) {
	for retry := (backoff{}); ctx.Err() == nil; {
		begin := time.Now()
		err := s.runSession(ctx)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, raftlog.ErrReplaced) {
			s.Log.Info("the raft log was replaced, so shipping restarts")
		} else if err.Error() != s.Status().Error {
			s.Log.Error("the log cannot be shipped", "err", err)
		}
		s.publishStopped(err.Error())
		if time.Since(begin) > maxRetryDelay {
			retry = backoff{}
		}
		retry.fail(maxRetryDelay)
		if await.Sleep(ctx, retry.delay) != nil {
			return
		}
	}
}

// maxRetryDelay is the longest delay before a cheap operation is retried.
const maxRetryDelay = 5 * time.Second

// backoff doubles the delay after each failure. The zero value has no delay.
type backoff struct {
	delay time.Duration
	until time.Time
}

func (b *backoff) fail(maxDelay time.Duration) {
	b.delay = min(max(2*b.delay, 250*time.Millisecond), maxDelay)
	b.until = time.Now().Add(b.delay)
}
