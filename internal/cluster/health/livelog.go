package health

import (
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// liveLog reads single entries of this manager's log, without a replay.
type liveLog struct {
	*raftlog.Follower
	// opened means that the node key was decrypted. Otherwise no entry can be read.
	opened      bool
	deks        unlock.DEKSet
	fingerprint string // of the unlock key, empty without autolock
}

// openLiveLog calls key only for an autolocked swarm. The caller must close the log.
func openLiveLog(dir string, key func() (unlock.Key, error)) (*liveLog, error) {
	l := &liveLog{Follower: raftlog.Follow(dir)}
	if _, err := l.Update(); err != nil {
		l.Close()
		return nil, err
	}
	l.openNodeKey(dir, key)
	return l, nil
}

// openNodeKey ignores errors: a key that is missing or wrong has its own finding.
func (l *liveLog) openNodeKey(dir string, key func() (unlock.Key, error)) {
	file, info, _ := swarmdir.ReadNodeKey(os.DirFS(dir))
	var k unlock.Key
	if info.Locked {
		k, _ = key()
		l.fingerprint = k.Fingerprint()
	}
	if nodeKey, err := unlock.OpenNodeKey(file, k); err == nil {
		l.opened, l.deks = true, nodeKey.DEKs()
	}
}

func (l *liveLog) entry(index uint64) (e delta.Entry, ok bool) {
	raw, err := l.Entry(index)
	if err != nil || !l.opened {
		return e, false
	}
	e = delta.Entry{Index: index, Term: raw.Term, Type: raw.Type}
	e.Data, err = l.deks.Decrypt(raw.Data)
	return e, err == nil
}

func (l *liveLog) own() delta.OwnLog {
	end := l.End()
	own := delta.OwnLog{First: l.FirstIndex(), Last: end.Index, Leadership: end.Term, Node: end.Self.NodeID}
	own.Point = func(index uint64) (delta.Point, bool) {
		e, ok := l.entry(index)
		return delta.PointOf(e), ok
	}
	if committed, ok := own.Point(min(end.HardState.Commit, end.Index)); ok {
		own.Committed = committed
	}
	return own
}

// firstWriteAfter returns a time by which the entry after index was written. Not every entry has a
// timestamp, so the result may come from a later entry, or from a segment's modification time.
func (l *liveLog) firstWriteAfter(index uint64) (at time.Time) {
	const lookAhead = 64 // entries
	for i := range uint64(lookAhead) {
		if e, ok := l.entry(max(index+1, l.FirstIndex()) + i); ok && !e.Written().IsZero() {
			return e.Written()
		}
	}
	segments, _ := os.ReadDir(l.Dir())
	for _, segment := range segments {
		if info, err := segment.Info(); err == nil && info.ModTime().After(at) {
			at = info.ModTime()
		}
	}
	return at
}
