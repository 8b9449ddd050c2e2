package lease

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// watchInterval is how often to check a lease that somebody else holds.
const watchInterval = time.Second

// Options identify who requests the lease. If TTL is zero, the package's TTL is used,
// which is right except in tests.
type Options struct {
	Owner   string // node ID of the manager through which it is held
	Host    string
	Purpose string // such as "a rolling backup"
	TTL     time.Duration
	// Wait is how long to wait for the lease to be released or to expire.
	Wait time.Duration
	// Waiting is called with the reason for waiting, each time that it changes. It
	// may be nil.
	Waiting func(error)
	// Sleep waits between two attempts. Its error ends the waiting. If it is nil,
	// await.Sleep is used.
	Sleep func(ctx context.Context, d time.Duration) error
	// Seen is an optional file that records, for the next process, how long this host has seen the
	// lease unchanged.
	Seen string
	// Gone reports whether this holder is known to have exited, so that there is no need to wait. It
	// may be nil.
	Gone func(Holder) bool
	// ReleaseFailed receives the error of a failed release, which [With] then does
	// not return. It may be nil.
	ReleaseFailed func(error)
}

// Acquire takes the lease if it is free or has expired. A HeldError names the holder. If the swarm
// does not answer, Acquire retries for the time in Wait, because the holder may be restarting the
// leader. If the holder seems to be dead, Acquire waits until the lease expires, regardless of Wait.
// Otherwise no process could take over.
func Acquire(ctx context.Context, s Store, o Options) (*Lease, error) {
	o.TTL = cmp.Or(o.TTL, TTL)
	if o.Sleep == nil {
		o.Sleep = await.Sleep
	}
	l := newLease(s, o)
	w, err := loadWatch(o.Seen)
	if err != nil {
		return nil, err
	}
	reported := ""
	deadline := time.Now().Add(o.Wait)
	for {
		before := w
		err := l.acquire(ctx, &w, o.Gone)
		if err == nil {
			return l, nil
		}
		if w != before {
			if saveErr := w.save(o.Seen); saveErr != nil {
				return nil, errors.Join(saveErr, err)
			}
		}
		if expiry := waitDeadline(err); reported == "" && expiry.After(deadline) {
			deadline = expiry
		}
		left := time.Until(deadline)
		if left <= 0 || ctx.Err() != nil {
			return nil, err
		}
		if err.Error() != reported && o.Waiting != nil {
			o.Waiting(err)
		}
		reported = err.Error()
		if sleepErr := o.Sleep(ctx, min(left, watchInterval)); sleepErr != nil {
			return nil, errors.Join(sleepErr, err)
		}
	}
}

// waitDeadline returns the deadline for a holder whose renewal is overdue by its own
// clock. By then our clock proves the expiry too. If the holder is alive after all, we
// lose only that time.
func waitDeadline(err error) time.Time {
	held := (*HeldError)(nil)
	now := time.Now()
	if !errors.As(err, &held) || now.Before(held.Holder.Renewed.Add(held.Holder.TTL)) {
		return now
	}
	return now.Add(min(held.Holder.TTL, TTLRaised) + 2*watchInterval)
}

func newLease(s Store, o Options) *Lease {
	token := Token{Owner: o.Owner, Nonce: rand.Text()}
	return &Lease{
		store: s, token: token, renewInterval: o.TTL / 3, write: make(chan struct{}, 1),
		held: Holder{Owner: o.Owner, Host: o.Host, Purpose: o.Purpose, TTL: o.TTL, Since: time.Now(), Nonce: token.Nonce},
	}
}

// acquire tries twice if the first result is unclear: somebody else was faster,
// or the answer to our write was lost.
func (l *Lease) acquire(ctx context.Context, w *watch, gone func(Holder) bool) error {
	err := l.try(ctx, w, gone)
	if err == nil || errors.Is(err, ErrHeld) {
		return err
	}
	return l.try(ctx, w, gone)
}

func (l *Lease) try(ctx context.Context, w *watch, gone func(Holder) bool) error {
	begin := time.Now()
	o, err := l.store.ReadLabels(ctx, Name)
	if errors.Is(err, ErrNotExist) {
		return l.create(ctx, begin)
	}
	if err != nil {
		return err
	}
	h := ParseHolder(o.Labels)
	free := h.Free() || h.Nonce == l.token.Nonce || (gone != nil && gone(h))
	if unchanged := w.observe(o, begin); !free && unchanged < h.TTL {
		return &HeldError{h}
	}
	if h.Nonce != l.token.Nonce { // if it has our nonce, the answer to our write was lost
		l.former = h
	}
	l.held.Renewed = begin
	o.Labels = l.held.labels()
	if err := l.store.UpdateLabels(ctx, o); err != nil {
		return err
	}
	l.seen = o.Version + 1
	l.extend(begin, l.held.TTL)
	return nil
}

func (l *Lease) create(ctx context.Context, begin time.Time) error {
	l.held.Renewed = begin
	if err := l.store.CreateLabels(ctx, Name, l.held.labels()); err != nil {
		return err
	}
	l.extend(begin, l.held.TTL)
	return nil
}

// watch is a version of the lease and the time when we first saw it.
type watch struct {
	id      string
	version uint64
	since   time.Time
}

// observe records the version from a read that started at begin. It returns how long
// the object is known to be unchanged.
func (w *watch) observe(o Object, begin time.Time) time.Duration {
	if w.id != o.ID || w.version != o.Version {
		*w = watch{o.ID, o.Version, time.Now()}
	}
	return max(0, begin.Sub(w.since))
}

// Current returns the holder of the lease. The Holder is Free if there is none.
func Current(ctx context.Context, s Store) (Holder, error) {
	o, err := s.ReadLabels(ctx, Name)
	if errors.Is(err, ErrNotExist) {
		return Holder{}, nil
	}
	return ParseHolder(o.Labels), err
}
