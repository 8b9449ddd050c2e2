// Package lease lets only one process in the whole swarm stop managers, and only
// one agent run each slot of a schedule. Both are stored as labels of a config
// object in the swarm. So they are available exactly when managers may be
// stopped, that is with a quorum.
//
// [With] takes the lease, renews it during the work, and releases it.
// [Lease.Raise] announces which manager is stopped next, and that manager calls
// [Confirm] before it stops anything. Every write is a compare-and-set on the
// object's version, so a deposed leader that does not know it yet cannot grant
// anything.
//
// Clocks are never compared with each other. To take over a lease, a process
// must see its version unchanged for the whole TTL, by its own monotonic clock.
// [Options].Seen passes that knowledge to the next process. The holder stops
// relying on the lease somewhat earlier, by its own clock.
package lease

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// Name is the name of the config that represents the lease.
const Name = "swarmdr-lease"

// How long a lease lives without renewal: normally, and while the holder may be
// unable to renew it because its manager or the leader is down.
const (
	TTL       = 30 * time.Second
	TTLRaised = 5 * time.Minute
)

var (
	// ErrNotExist is returned by a Store for a missing object.
	ErrNotExist = errors.New("no such object")
	// ErrConflict is returned by a Store that did not write, because the object
	// was changed after the version was read, or already exists.
	ErrConflict = errors.New("changed concurrently")
	// ErrHeld is the error that a HeldError wraps.
	ErrHeld = errors.New("the lease is held")
	// ErrLost is returned by Confirm and by the methods of a Lease if the holder has lost the lease,
	// or may have lost it.
	ErrLost = errors.New("the lease is lost")
)

// Object is a config of the swarm. Only its labels can change.
type Object struct {
	ID   string
	Name string
	// Version grows with each change. It is an index of the raft log: all writes
	// acknowledged before the change are at or below it.
	Version uint64
	Labels  map[string]string
	Created time.Time
}

// Store holds the objects. Its calls end when ctx is done. After an error other
// than those named here, the write may have been made.
type Store interface {
	// ReadLabels returns ErrNotExist if there is no such object.
	ReadLabels(ctx context.Context, name string) (Object, error)
	// CreateLabels returns ErrConflict if the object exists.
	CreateLabels(ctx context.Context, name string, labels map[string]string) error
	// UpdateLabels sets the labels if the object still has the version in o.
	// Otherwise it returns ErrConflict or ErrNotExist.
	UpdateLabels(ctx context.Context, o Object) error
}

// Lease is an acquired lease. Its methods may be called concurrently.
type Lease struct {
	store         Store
	token         Token
	renewInterval time.Duration
	former        Holder
	write         chan struct{} // held by the current writer
	held          Holder        // as last written, guarded by write
	seen          uint64        // older versions are outdated answers; guarded by write

	mu    sync.Mutex
	until time.Time // guarded by mu
}

// Token returns what a manager needs to confirm the lease before it stops.
func (l *Lease) Token() Token { return l.token }

// Former returns the holder whose expired lease this one replaced, the zero
// value if the lease was free. Former().Node may still be down.
func (l *Lease) Former() Holder { return l.former }

// trustedTTL returns the part of the TTL during which the holder relies on the
// lease. It is shorter because clocks run at different speeds.
func trustedTTL(ttl time.Duration) time.Duration { return ttl - ttl/6 }

func (l *Lease) deadline() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until
}

func (l *Lease) extend(from time.Time, ttl time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.until = from.Add(trustedTTL(ttl))
}

// lock waits for other writers. Call unlock afterwards.
func (l *Lease) lock(ctx context.Context) error {
	select {
	case l.write <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *Lease) unlock() { <-l.write }

// read returns ErrLost if somebody else has the lease.
func (l *Lease) read(ctx context.Context) (Object, error) {
	o, err := readExisting(ctx, l.store)
	if errors.Is(err, ErrNotExist) {
		return o, fmt.Errorf("%w: it was removed", ErrLost)
	}
	if err != nil {
		return o, err
	}
	if o.Version < l.seen {
		return o, fmt.Errorf("read lease: version %d is older than the known %d", o.Version, l.seen)
	}
	if h := ParseHolder(o.Labels); h.Nonce != l.token.Nonce {
		return o, fmt.Errorf("%w: %s", ErrLost, h)
	}
	l.seen = o.Version
	return o, nil
}

// removalTimeout is how long the lease must be missing to count as removed. A leader that was
// restarted answers from an empty store until the others call an election, within 20 s.
const removalTimeout = 22 * time.Second

// readExisting reads a lease that is known to have existed.
func readExisting(ctx context.Context, s Store) (Object, error) {
	for begin := time.Now(); ; {
		o, err := s.ReadLabels(ctx, Name)
		if !errors.Is(err, ErrNotExist) || time.Since(begin) >= removalTimeout || await.Sleep(ctx, retryInterval) != nil {
			return o, err
		}
	}
}
