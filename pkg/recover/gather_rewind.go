package recover

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Moment is a position in a log: an index, or if that is 0, a time by the leader's clock.
type Moment struct {
	Index uint64
	Time  time.Time
}

// Rewind is a position to go back to, and what that changes. Last is the index of the
// newest entry.
type Rewind struct {
	Index uint64 `json:"index"`
	Last  uint64 `json:"last"`
	// Note names the entries that are left out because they have no time of their own.
	Note string `json:"note,omitempty"`
	Changes
}

// Changes are the objects that a rewind changes. Tasks do not count, because services create them
// again, nor do changes that the swarm makes by itself. Back were removed since that point, Lost were
// created since, Reverted were changed since.
type Changes struct {
	Back     []ObjectRef `json:"back"`
	Lost     []ObjectRef `json:"lost"`
	Reverted []ObjectRef `json:"reverted"`
}

// ObjectRef names an object.
type ObjectRef struct {
	Kind raftlog.Kind `json:"kind"`
	ID   string       `json:"id"`
	Name string       `json:"name,omitempty"`
}

// Changes compares the swarm after the rewind, then, with the current swarm.
func (r Rewinding) Changes(then *raftlog.State) (Changes, error) {
	all := Changes{Back: []ObjectRef{}, Lost: []ObjectRef{}, Reverted: []ObjectRef{}}
	kinds := slices.DeleteFunc(raftlog.Kinds(), func(k raftlog.Kind) bool { return k == raftlog.KindTask })
	for _, c := range raftlog.Diff(r.Proof.State, then, kinds...) {
		o := c.Object()
		if swarmstate.IsOwn(o) {
			continue
		}
		ref := ObjectRef{o.Kind, o.ID, o.Name}
		switch c.Op {
		case raftlog.Create:
			all.Back = append(all.Back, ref)
		case raftlog.Remove:
			all.Lost = append(all.Lost, ref)
		default:
			fields, err := c.Fields(false)
			if err != nil {
				return all, err
			}
			if slices.ContainsFunc(fields, func(f raftlog.FieldChange) bool { return !f.Churn }) {
				all.Reverted = append(all.Reverted, ref)
			}
		}
	}
	return all, nil
}

// readRewind finds the entry for the point in time and what a rewind changes. It returns
// raftlog.ErrNotInLog for a point before the swarm was created, and the errors of
// raftlog.Log.State.
func (e *Evidence) readRewind(p *snapshot.VerifiedDir, key unlock.Key, to Moment) error {
	index := to.Index
	note := ""
	if index == 0 {
		at, err := p.Log.PositionAt(to.Time)
		if err != nil {
			return err
		}
		index, note = at.Index, at.Note()
	}
	r := Rewinding{Source: os.DirFS(e.Dir), Proof: p, Key: key, Index: index}
	then, err := r.State()
	if errors.Is(err, raftlog.ErrNoCluster) {
		return fmt.Errorf("%w: the swarm did not exist yet at index %d", raftlog.ErrNotInLog, index)
	}
	if err != nil {
		return err
	}
	changes, err := r.Changes(then)
	e.Rewind = &Rewind{Index: index, Last: p.Log.LastIndex(), Note: note, Changes: changes}
	e.rewound = then
	return err
}
