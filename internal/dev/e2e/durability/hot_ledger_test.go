package durability_test

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

const turnLabel = "turn"

// life is the acknowledged state of an object.
type life struct {
	kind     raftlog.Kind
	turn     int  // lower bound of its label
	removing bool // its removal was requested
	removed  bool
}

// ledger records the acknowledged writes, by object ID.
type ledger struct {
	mu             sync.Mutex
	lives          map[string]life
	writes, failed int
}

func newLedger() *ledger { return &ledger{lives: map[string]life{}} }

// count records one response. A request that was in flight when the load stopped counts as neither
// acknowledged nor refused.
func (l *ledger) count(ctx context.Context, err error) bool {
	switch {
	case err == nil:
		l.writes++
	case ctx.Err() == nil:
		l.failed++
	}
	return err == nil
}

func (l *ledger) created(ctx context.Context, kind raftlog.Kind, id string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count(ctx, err) {
		l.lives[id] = life{kind: kind}
	}
}

func (l *ledger) updated(ctx context.Context, id string, turn int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count(ctx, err) {
		one := l.lives[id]
		one.turn = turn
		l.lives[id] = one
	}
}

func (l *ledger) removing(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	one := l.lives[id]
	one.removing = true
	l.lives[id] = one
}

func (l *ledger) removed(ctx context.Context, id string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count(ctx, err) {
		one := l.lives[id]
		one.removed = true
		l.lives[id] = one
	}
}

func (l *ledger) now() map[string]life {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.lives)
}

func (l *ledger) counts() (writes, failed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writes, l.failed
}

// inState finds an object's label in the state of a log.
func inState(st *raftlog.State) func(raftlog.Kind, string) (string, bool) {
	return func(kind raftlog.Kind, id string) (string, bool) {
		o, ok := st.Object(kind, id)
		return o.Label(turnLabel), ok
	}
}

// missing reports the writes that were acknowledged before a capture but are not in the copy. find
// looks up an object's label in the copy. An object that has since been removed may or may not be in
// the copy.
func missing(before, after map[string]life, find func(raftlog.Kind, string) (string, bool)) []string {
	var lost []string
	for id, was := range before {
		label, ok := find(was.kind, id)
		switch {
		case was.removed && ok:
			lost = append(lost, fmt.Sprintf("%s %s is there, though it was removed", was.kind, id))
		case was.removed || after[id].removing:
		case !ok:
			lost = append(lost, fmt.Sprintf("%s %s is not there", was.kind, id))
		default:
			if turn, err := strconv.Atoi(label); err != nil || turn < was.turn {
				lost = append(lost, fmt.Sprintf("%s %s has the label %q, not %d", was.kind, id, label, was.turn))
			}
		}
	}
	return lost
}
