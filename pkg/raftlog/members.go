package raftlog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/raft/v3/raftpb"
)

// ConfChange is a change of the raft membership.
type ConfChange struct {
	// Index is the index of its entry.
	Index uint64
	// Op is create for a member that joins, update for one with a new address,
	// remove for one that leaves permanently.
	Op Op
	// Member has only its raft ID when Op is remove.
	Member Member
}

// ConfChanges returns the membership changes that the log still has, oldest first. It omits the
// changes in an extension.
func (l *Log) ConfChanges() []ConfChange { return slices.Clone(l.confs) }

// MayBeForced reports whether the log may have been forced into a cluster of its own. It needs no
// decrypter, so false positives are possible: an election right after a membership change looks the
// same.
//
// force-new-cluster appends the removal of all other voters, and the manager then elects itself in a
// new term. A rebuilt log has a raft snapshot with one voter. Neither can be detected once other
// managers have joined and a raft snapshot has replaced the entries.
func (l *Log) MayBeForced() bool {
	snap := l.RaftSnapshot()
	alone := len(snap.Voters) <= 1
	for _, conf := range l.scan.confs {
		if conf.index == 1 { // the first manager adds itself, and is then elected
			continue
		}
		term, _ := l.scan.span.term(conf.index)
		if next, ok := l.scan.span.term(conf.index + 1); !ok || next != term {
			return true
		}
		alone = alone && conf.index <= snap.Index
	}
	return alone
}

// confChange decrypts a membership change.
func (l *Log) confChange(conf confData) (ConfChange, error) {
	plain, err := l.decrypt(conf.index, conf.at, conf.data, nil)
	if err != nil {
		return ConfChange{}, err
	}
	cc, damage := decodeConfChange(plain)
	if damage != nil {
		return ConfChange{}, conf.at.mark(damage)
	}
	cc.Index = conf.index
	return cc, nil
}

func decodeConfChange(plain []byte) (ConfChange, *DamageError) {
	var raw raftpb.ConfChange
	if damage := decode(plain, &raw, "membership change"); damage != nil {
		return ConfChange{}, damage
	}
	ops := map[raftpb.ConfChangeType]Op{
		raftpb.ConfChangeAddNode: Create, raftpb.ConfChangeUpdateNode: Update, raftpb.ConfChangeRemoveNode: Remove,
	}
	op, ok := ops[raw.Type]
	if !ok {
		return ConfChange{}, &DamageError{Breaks: Content, What: fmt.Sprintf("membership change of unknown type %d", raw.Type)}
	}
	var member api.RaftMember
	if damage := decode(raw.Context, &member, "member"); damage != nil {
		return ConfChange{}, damage
	}
	m := memberOf(&member)
	m.RaftID = raw.NodeID
	return ConfChange{Op: op, Member: m}, nil
}

func memberOf(m *api.RaftMember) Member {
	return Member{RaftID: m.RaftID, NodeID: m.NodeID, Addr: m.Addr}
}

// membership holds the current members and the removed ones, who can never
// return.
type membership struct {
	current map[uint64]Member
	removed map[uint64]bool
}

func newMembership(snap api.ClusterSnapshot) membership {
	m := membership{current: map[uint64]Member{}, removed: map[uint64]bool{}}
	for _, member := range snap.Members {
		m.current[member.RaftID] = memberOf(member)
	}
	for _, id := range snap.Removed {
		m.removed[id] = true
		delete(m.current, id)
	}
	return m
}

// apply does what dockerd does (registerNode, UpdateMember and RemoveMember below manager/state/raft):
// it never adds a removed member again.
func (m membership) apply(cc ConfChange) {
	id := cc.Member.RaftID
	old, known := m.current[id]
	switch {
	case cc.Op == Remove:
		m.removed[id] = true
		delete(m.current, id)
	case m.removed[id]:
	case cc.Op == Create && !known:
		m.current[id] = cc.Member
	case known && cc.Member.Addr != "":
		old.Addr = cc.Member.Addr
		m.current[id] = old
	}
}

// membersIn returns the membership at index through, starting from the raft
// snapshot base at index from.
func (l *Log) membersIn(base *content, from, through uint64) membership {
	m := newMembership(base.members)
	for _, cc := range l.confs {
		if cc.Index > from && cc.Index <= through {
			m.apply(cc)
		}
	}
	return m
}

func (m membership) list() []Member {
	return slices.SortedFunc(maps.Values(m.current), func(a, b Member) int {
		return cmp.Compare(a.RaftID, b.RaftID)
	})
}
