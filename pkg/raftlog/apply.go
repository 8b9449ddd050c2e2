package raftlog

import "fmt"

// Apply applies the next entry of [Log.Entries] to the state: all of its actions, or none if one
// conflicts with the state.
func (st *State) Apply(e Entry) {
	st.Index = e.Index
	st.Term = e.Term
	actions := make([]rawAction, len(e.Actions))
	for i, a := range e.Actions {
		actions[i] = rawAction{op: a.Op, kind: rank(a.Object.Kind), id: []byte(a.Object.ID), raw: a.Object.raw}
	}
	st.apply(e.Index, actions)
}

// applyInPlace is apply for the most frequent entries, which create or update one object. The object
// takes the buffer of the entry and returns its old one, so that nothing is copied. For other entries
// it returns false. It also does so for a buffer much larger than the object, because the object would
// retain that memory.
func (st *State) applyInPlace(s *step) bool {
	if len(s.actions) != 1 {
		return false
	}
	a := &s.actions[0]
	if cap(*s.plain) > 2*len(a.raw) {
		return false
	}
	o := st.tables[a.kind][string(a.id)]
	switch {
	case a.op == Update && o != nil:
	case a.op == Create && o == nil:
		o = &stored{}
		st.tables[a.kind][string(a.id)] = o
	default:
		return false
	}
	o.raw, o.buffer, *s.plain = a.raw, *s.plain, o.buffer
	return true
}

// apply does what dockerd does (processEntry in manager/state/raft/raft.go): if one action of an entry
// conflicts with the state, the whole entry has no effect.
func (st *State) apply(index uint64, actions []rawAction) {
	if what := st.refusal(actions); what != "" {
		st.Refused = append(st.Refused, Refusal{Index: index, What: what})
		return
	}
	for _, a := range actions {
		if a.op == Remove {
			delete(st.tables[a.kind], string(a.id))
		} else {
			st.tables[a.kind].set(a.id, a.raw)
		}
	}
}

// refusal describes the action that conflicts with the state, or returns "".
func (st *State) refusal(actions []rawAction) string {
	var changed map[objectKey]bool // whether an object exists after the actions so far
	if len(actions) > 1 {
		changed = make(map[objectKey]bool, len(actions))
	}
	for _, a := range actions {
		exists, known := changed[objectKey{a.kind, string(a.id)}]
		if !known {
			_, exists = st.tables[a.kind][string(a.id)]
		}
		if exists && a.op == Create {
			return fmt.Sprintf("create %s: object exists", a.id)
		}
		if !exists && a.op != Create {
			return fmt.Sprintf("%s %s: object does not exist", a.op, a.id)
		}
		if changed != nil {
			changed[objectKey{a.kind, string(a.id)}] = a.op != Remove
		}
	}
	return ""
}

type objectKey struct {
	kind int
	id   string
}
