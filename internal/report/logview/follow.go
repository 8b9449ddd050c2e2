package logview

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	followInterval = 200 * time.Millisecond
	// followShare limits reading to 1/followShare of the time.
	followShare = 5
	followTries = 6
	// keyInterval is how long to wait before rereading a wrong unlock key.
	keyInterval = 30 * time.Second
)

// Following is the log that Follow polls.
type Following struct {
	Source *swarmdir.Source
	Log    *raftlog.Log
	// ReadKey reads the unlock key again, after a rotation.
	ReadKey func(context.Context) (unlock.Key, error)
}

// Follow writes new entries that pass the filter until ctx is done. It begins with
// the first entry that the filter asks for by its index or time, or else with the
// next one that is written.
func Follow(ctx context.Context, s *terminal.Streams, l Following, flt *Filter, form Form) error {
	f, err := newFollower(ctx, s, l, flt, form)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.Err, "following from entry %d on; * is beyond the commit index on disk, which lags behind\n", f.next)
	return f.run(ctx)
}

// follower rereads the log after each change. It includes entries that were uncommitted
// last time, since a new leader may have replaced them.
type follower struct {
	*viewer
	Following
	s           *terminal.Streams
	out         *bufio.Writer
	uncommitted []position // shown, beyond the commit index of that time
	expected    []position // uncommitted entries that this pass has not found yet
	keys        raftlog.Decrypter
	keyErr      error // why the node key can no longer be decrypted
	keyRead     time.Time
}

// position identifies an entry. A replacement at the same index has another term.
type position struct{ index, term uint64 }

func newFollower(ctx context.Context, s *terminal.Streams, l Following, flt *Filter, form Form) (*follower, error) {
	out := bufio.NewWriterSize(s.Out, outputBytes)
	f := &follower{viewer: newViewer(flt, newPrinter(out, l.Log, form, s.Screen)), Following: l, s: s, out: out}
	start := l.Log.LastIndex() + 1
	if flt.From != 0 || !flt.Since.IsZero() {
		start = max(flt.From, l.Log.FirstIndex())
	}
	if !l.Log.Unencrypted() {
		if err := f.openNodeKey(ctx); err != nil {
			return nil, err
		}
	}
	return f, errors.Join(f.printer.header(), f.startAt(l.Log, start))
}

// run reads the log after each change, and retries reads that fail while dockerd writes.
func (f *follower) run(ctx context.Context) error {
	w := watch{fsys: f.Source}
	for failures := 0; ; {
		took := time.Duration(0)
		if w.changed() {
			begin := time.Now()
			err := errors.Join(f.read(ctx), f.out.Flush())
			f.writeNotes(f.s.Err)
			failures++
			if err == nil {
				failures = 0
			} else if ctx.Err() != nil {
				return ctx.Err()
			} else if failures == followTries || !transient(err) {
				return err
			}
			if err != nil {
				w.forget()
			}
			took = time.Since(begin)
		}
		if await.Sleep(ctx, max(followInterval, (followShare-1)*took)) != nil {
			return ctx.Err()
		}
	}
}

// transient reports whether a later read may succeed. A manager that was demoted may be promoted
// again.
func transient(err error) bool {
	return swarmdir.HalfWritten(err) || errors.Is(err, raftlog.ErrNotSwarmDir) ||
		errors.Is(err, raftlog.ErrWorkerDir) || errors.Is(err, raftlog.ErrNotInLog)
}

func (f *follower) read(ctx context.Context) error {
	log, err := f.open(ctx)
	if err != nil {
		return err
	}
	f.expected = f.uncommitted
	from := f.next
	if len(f.expected) > 0 {
		from = f.expected[0].index
	}
	if err := f.walk(ctx, log, from, f.showNew); err != nil {
		return f.explain(err)
	}
	if err := f.moveTo(log, log.LastIndex()+1); err != nil {
		return err
	}
	f.forgetCommitted(max(log.HardState().Commit, log.RaftSnapshot().Index))
	return nil
}

// showNew skips entries that were shown before, unless they were replaced.
func (f *follower) showNew(log *raftlog.Log, e *entry) error {
	for len(f.expected) > 0 && f.expected[0].index < e.Index {
		f.expected = f.expected[1:]
	}
	if len(f.expected) > 0 {
		if f.expected[0].term == e.Term {
			return nil
		}
		if err := f.rewind(log, e.Index); err != nil {
			return err
		}
	}
	if e.Index < f.next {
		return nil
	}
	if err := f.moveTo(log, e.Index); err != nil {
		return err
	}
	f.uncommitted = append(f.uncommitted, position{e.Index, e.Term})
	return f.show(log, e)
}

// moveTo sets the next index and reports dropped or skipped entries.
func (f *follower) moveTo(log *raftlog.Log, index uint64) error {
	switch {
	case index < f.next:
		return f.rewind(log, index)
	case index > f.next:
		fmt.Fprintf(f.s.Err, "entries %d to %d were not seen: a raft snapshot of the leader replaced them\n", f.next, index-1)
		return f.startAt(log, index)
	}
	return nil
}

// rewind drops the entries starting at index: a new leader has replaced them, or the directory
// contains another log.
func (f *follower) rewind(log *raftlog.Log, index uint64) error {
	fmt.Fprintf(f.s.Err, "entries %d to %d were replaced or dropped by a new leader, term %d\n", index, f.next-1, log.HardState().Term)
	for n := len(f.uncommitted); n > 0 && f.uncommitted[n-1].index >= index; n-- {
		f.uncommitted = f.uncommitted[:n-1]
	}
	f.expected = nil
	return f.startAt(log, index)
}

// forgetCommitted drops the positions that no leader can replace any more.
func (f *follower) forgetCommitted(commit uint64) {
	for len(f.uncommitted) > 0 && f.uncommitted[0].index <= commit {
		f.uncommitted = f.uncommitted[1:]
	}
}

// open reads the node key too, because dockerd changes the DEK when autolock is enabled.
func (f *follower) open(ctx context.Context) (*raftlog.Log, error) {
	log, err := raftlog.Open(f.Source, nil)
	if err != nil || log.Unencrypted() {
		return log, err
	}
	if err := f.openNodeKey(ctx); err != nil {
		return nil, err
	}
	log, err = log.With(f.keys)
	return log, f.explain(err)
}

// openNodeKey keeps the old DEKs if the unlock key no longer decrypts the node key: a rotation of the
// unlock key does not change them.
func (f *follower) openNodeKey(ctx context.Context) error {
	key, err := snapshot.OpenNodeKey(f.Source, f.Source.Key)
	locked := errors.Is(err, unlock.ErrLocked) || errors.Is(err, unlock.ErrWrongKey)
	if locked && time.Since(f.keyRead) > keyInterval {
		f.keyRead = time.Now()
		key, err = f.openWithNewKey(ctx, err)
	}
	switch {
	case err == nil:
		f.keys = key.DEKs()
		f.keyErr = nil
		return nil
	case !locked || f.keys == nil:
		return err
	}
	if f.keyErr == nil {
		fmt.Fprintf(f.s.Err, "continuing with the previous keys: %v\n", err)
	}
	f.keyErr = err
	return nil
}

// openWithNewKey reads the unlock key again, which may have been rotated.
func (f *follower) openWithNewKey(ctx context.Context, locked error) (*unlock.NodeKey, error) {
	key, err := f.ReadKey(ctx)
	if err != nil {
		return nil, err
	}
	if key.IsZero() {
		return nil, locked
	}
	f.Source.Key = key
	return snapshot.OpenNodeKey(f.Source, key)
}

// explain returns why the DEKs are old, if that is why a record does not decrypt.
func (f *follower) explain(err error) error {
	if f.keyErr != nil && errors.Is(err, unlock.ErrCannotDecrypt) {
		return f.keyErr
	}
	return err
}
