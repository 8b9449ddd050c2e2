package logview

import (
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// replay holds the state of the swarm before the next entry.
type replay struct {
	state *raftlog.State
	// whole is true if state contains every object, and not only the objects of the entries read so
	// far.
	whole   bool
	members map[uint64]raftlog.Member
}

// newReplay returns the state before the entry at index. It is empty if the log
// begins later.
func newReplay(log *raftlog.Log, index uint64) (*replay, error) {
	if index <= 1 {
		return replayFrom(raftlog.NewState(), true), nil
	}
	state, err := log.State(raftlog.StateOptions{Through: index - 1})
	if errors.Is(err, raftlog.ErrNotInLog) || errors.Is(err, raftlog.ErrOldKey) {
		return replayFrom(raftlog.NewState(), false), nil
	}
	if err != nil {
		return nil, err
	}
	return replayFrom(state, true), nil
}

func replayFrom(state *raftlog.State, whole bool) *replay {
	r := &replay{state: state, whole: whole, members: map[uint64]raftlog.Member{}}
	for _, m := range state.Members {
		r.members[m.RaftID] = m
	}
	return r
}

// refresh loads the full state at the end of the newest raft snapshot. From there on, a
// log always has the full state.
func (r *replay) refresh(log *raftlog.Log, index uint64) error {
	if base := log.RaftSnapshot().Index; r.whole || base == 0 || index != base+1 {
		return nil
	}
	fresh, err := newReplay(log, index)
	if err != nil {
		return err
	}
	*r = *fresh
	return nil
}

func (r *replay) describe(e *raftlog.Entry, action int) string {
	if before, ok := earlier(e, action); ok {
		return raftlog.Describe(before, e.Actions[action])
	}
	return r.state.Describe(e.Actions[action])
}

// previous returns the object that an update replaces.
func (r *replay) previous(e *raftlog.Entry, action int) raftlog.Object {
	a := &e.Actions[action]
	if a.Op != raftlog.Update {
		return raftlog.Object{}
	}
	if before, ok := earlier(e, action); ok {
		return before
	}
	before, _ := r.state.Object(a.Object.Kind, a.Object.ID)
	return before
}

// earlier returns the object as a previous action of the same entry left it.
func earlier(e *raftlog.Entry, action int) (raftlog.Object, bool) {
	o := &e.Actions[action].Object
	for i := action - 1; i >= 0; i-- {
		if before := e.Actions[i].Object; before.ID == o.ID && before.Kind == o.Kind {
			return before, e.Actions[i].Op != raftlog.Remove
		}
	}
	return raftlog.Object{}, false
}

// describeOther returns a sentence for an entry without actions.
func (r *replay) describeOther(e *raftlog.Entry) string {
	switch e.Kind {
	case raftlog.EntryConfChange:
		return r.describeMember(e.ConfChange)
	case raftlog.EntryEmpty:
		return fmt.Sprintf("a leader begins term %d", e.Term)
	case raftlog.EntryUnreadable:
		return "unreadable: written with a key that the manager has dropped"
	}
	return "nothing"
}

func (r *replay) describeMember(c *raftlog.ConfChange) string {
	m, known := r.members[c.Member.RaftID]
	if c.Op != raftlog.Remove { // a removal has the raft ID alone
		m = c.Member
	}
	name := "manager"
	if node, ok := r.state.Object(raftlog.KindNode, m.NodeID); ok && node.Name != "" {
		name += " " + node.Name
	} else if m.NodeID != "" {
		name += " " + m.NodeID
	}
	name += fmt.Sprintf(" (raft id %x)", c.Member.RaftID)
	switch {
	case c.Op == raftlog.Remove:
		return name + " leaves"
	case c.Op == raftlog.Update || known:
		return name + " moves to " + c.Member.Addr
	}
	return name + " joins at " + c.Member.Addr
}

// apply adds the entry to the state. refused is the reason if it had no effect.
func (r *replay) apply(e raftlog.Entry) (refused string, err error) {
	if c := e.ConfChange; c != nil && c.Op != raftlog.Remove {
		r.members[c.Member.RaftID] = c.Member
	}
	r.whole = r.whole && e.Kind != raftlog.EntryUnreadable
	if !r.whole {
		return "", r.collect(e)
	}
	r.state.Refused = nil
	r.state.Apply(e)
	if len(r.state.Refused) > 0 {
		return r.state.Refused[0].What, nil
	}
	return "", nil
}

// collect keeps the objects of an entry while the rest of the state is unknown.
func (r *replay) collect(e raftlog.Entry) error {
	for _, a := range e.Actions {
		if a.Op == raftlog.Remove {
			r.state.Delete(a.Object.Kind, a.Object.ID)
		} else if err := r.state.Put(a.Object); err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
	}
	return nil
}
