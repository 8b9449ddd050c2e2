package ship

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// tail is the log of this manager, decrypted, with the times at which entries
// appeared.
type tail struct {
	*raftlog.Follower
	deks     []unlock.DEKSet // the newest first
	arrivals []arrival       // ascending, never empty
	initial  uint64          // the last entry that was there before the tail began
	elected  time.Time       // when the last leadership was first seen
	// removal is the last entry that removed a manager, whose snapshots are then no longer usable.
	removal uint64
}

// arrival records when the entries from index on were first seen.
type arrival struct {
	index uint64
	at    time.Time
}

func openTail(dir string) (*tail, error) {
	f := raftlog.Follow(dir)
	if _, err := f.Update(); err != nil {
		f.Close()
		return nil, err
	}
	return &tail{Follower: f, arrivals: []arrival{{at: time.Now()}}, initial: f.End().Index, elected: time.Now()}, nil
}

func (t *tail) update() error {
	before := t.leadership()
	changed, err := t.Update()
	if t.leadership() != before {
		t.elected = time.Now()
	}
	if changed != 0 {
		t.arrivals = append(t.arrivals[:t.arrivalsBefore(changed)], arrival{changed, time.Now()})
		t.removal = min(t.removal, t.last())
		t.findRemoval(changed, t.last())
		// --force-new-cluster appends to the log of a running dockerd, and begins another timeline.
		if t.removal >= changed && err == nil {
			if e, failed := t.entry(t.removal); failed == nil && delta.IsForced(e) {
				return raftlog.ErrReplaced
			}
		}
	}
	return err
}

// findRemoval records the last entry in a range that may have removed a manager. It runs on standbys too: the
// manager that ships a removal may be the one removed.
func (t *tail) findRemoval(first, last uint64) {
	for index := max(first, t.removal+1); index <= last; index++ {
		if raw, err := t.Entry(index); err != nil || raw.Type != raftpb.EntryConfChange {
			continue
		}
		var change raftpb.ConfChange
		if e, err := t.entry(index); err != nil || change.Unmarshal(e.Data) != nil || change.Type == raftpb.ConfChangeRemoveNode {
			t.removal = index
		}
	}
}

func (t *tail) arrivalsBefore(index uint64) int {
	return sort.Search(len(t.arrivals), func(i int) bool { return t.arrivals[i].index >= index })
}

// seen returns when an entry was first seen.
func (t *tail) seen(index uint64) time.Time {
	return t.arrivals[max(t.arrivalsBefore(index+1)-1, 0)].at
}

// forget drops the times of the entries before index.
func (t *tail) forget(index uint64) {
	t.arrivals = t.arrivals[max(t.arrivalsBefore(index+1)-1, 0):]
}

func (t *tail) last() uint64 { return t.End().Index }

// leadership is the term of the last leader that wrote to this log. The term of the hard state is
// unsuitable: an isolated manager raises it with each election.
func (t *tail) leadership() uint64 { return t.End().Term }

// commit is the last entry that no leader can replace.
func (t *tail) commit() uint64 { return min(t.End().HardState.Commit, t.last()) }

func (t *tail) entry(index uint64) (delta.Entry, error) {
	raw, err := t.Entry(index)
	if err != nil {
		return delta.Entry{}, err
	}
	e := delta.Entry{Index: index, Term: raw.Term, Type: raw.Type, Time: t.seen(index)}
	for _, deks := range t.deks {
		if e.Data, err = deks.Decrypt(raw.Data); err == nil {
			return e, nil
		}
	}
	return e, fmt.Errorf("decrypt entry %d: %w", index, err)
}

// entries returns the entries from first to last, or fewer if they reach limit bytes.
func (t *tail) entries(first, last uint64, limit int) (all []delta.Entry, size int, err error) {
	for index := first; index <= last && size < limit; index++ {
		e, err := t.entry(index)
		if err != nil {
			return nil, 0, err
		}
		all = append(all, e)
		size = size + len(e.Data)
	}
	return all, size, nil
}

// point returns the point of an entry. If the entry cannot be read, the point has no digest and ok is
// false.
func (t *tail) point(index uint64) (p delta.Point, ok bool) {
	e, err := t.entry(index)
	if err != nil {
		return delta.Point{Index: index, Term: e.Term}, false
	}
	return delta.PointOf(e), true
}

// continues reports whether the log continues from p.
func (t *tail) continues(p delta.Point) bool {
	own, _ := t.point(p.Index)
	return own == p && p.Index+1 >= t.FirstIndex() && p.Index <= t.last()
}

// written returns the time of the newest committed write, if any of the last entries has a timestamp.
func (t *tail) written() time.Time {
	const lookBack = 16 // entries
	for back := range min(lookBack, t.commit()) {
		if e, err := t.entry(t.commit() - back); err == nil && !e.Written().IsZero() {
			return e.Written()
		}
	}
	return time.Time{}
}

// recoveredAfter reports whether an entry after index has the label of a recovery whose timeline is
// not in known, or was written by --force-new-cluster. Later updates of the cluster repeat the label.
func (t *tail) recoveredAfter(index uint64, known ...string) bool {
	for index = max(index+1, t.FirstIndex()); index <= t.last(); index++ {
		e, err := t.entry(index)
		if err == nil && delta.IsForced(e) {
			return true
		}
		var request api.InternalRaftRequest
		if err != nil || !bytes.Contains(e.Data, []byte(snapshot.TimelineLabel)) || request.Unmarshal(e.Data) != nil {
			continue
		}
		for _, action := range request.Action {
			if cluster := action.GetCluster(); cluster != nil {
				if recovery, ok := snapshot.RecoveryOf(cluster); ok && !slices.Contains(known, recovery.ID) {
					return true
				}
			}
		}
	}
	return false
}
