package logview

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// stackLabel is on everything that `docker stack deploy` makes.
const stackLabel = "com.docker.stack.namespace"

// barrierPrefix begins the names of the configs that each hot backup creates and removes.
const barrierPrefix = "swarmdr-mark-"

// KindMember stands for membership changes in Filter.Kinds.
const KindMember = "member"

// KindNames are the kinds of objects in a swarm.
func KindNames() []string {
	var names []string
	for _, k := range raftlog.Kinds() {
		names = append(names, string(k))
	}
	return names
}

// Filter selects entries, and the actions in them. Each field that is not zero
// must match. It is safe for concurrent use.
type Filter struct {
	From, To     uint64    // the first and the last index
	Since, Until time.Time // when it was written
	Kinds        []string  // KindNames, KindMember
	Name         string    // a pattern of path.Match
	ID           string    // an ID prefix
	Stack        string
	Op           raftlog.Op
	// HidesBarriers omits the write barriers from a selection by kind or operation. Name and ID still find them.
	HidesBarriers bool
}

// matchesAll reports whether the filter restricts only indexes and times.
func (f *Filter) matchesAll() bool {
	return len(f.Kinds) == 0 && f.Name == "" && f.ID == "" && f.Stack == "" && f.Op == ""
}

// overlaps reports whether any time in an interval matches. A zero limit is unknown.
func (f *Filter) overlaps(from, to time.Time) bool {
	return (to.IsZero() || !to.Before(f.Since)) && (f.Until.IsZero() || !from.After(f.Until))
}

// contains reports whether every time in an interval matches.
func (f *Filter) contains(from, to time.Time) bool {
	return !from.Before(f.Since) && (f.Until.IsZero() || (!to.IsZero() && !to.After(f.Until)))
}

// actions returns the positions of the actions that match.
func (f *Filter) actions(e *raftlog.Entry) []int {
	all := f.matchesAll()
	passed := make([]int, 0, len(e.Actions))
	for i := range e.Actions {
		if all || f.matchesAction(&e.Actions[i]) {
			passed = append(passed, i)
		}
	}
	return passed
}

// matches reports whether an entry is shown, whatever its time.
func (f *Filter) matches(e *raftlog.Entry, passed []int) bool {
	switch {
	case f.To != 0 && e.Index > f.To:
		return false
	case f.matchesAll() || len(passed) > 0:
		return true
	}
	return e.ConfChange != nil && f.matchesMember(e.ConfChange)
}

func (f *Filter) matchesAction(a *raftlog.Action) bool {
	o := &a.Object
	if !f.matchesKind(string(o.Kind)) || !f.matchesOp(a.Op) || f.hides(o) {
		return false
	}
	if !f.matchesName(o.Name) || !strings.HasPrefix(o.ID, f.ID) {
		return false
	}
	return f.Stack == "" || o.Label(stackLabel) == f.Stack
}

func (f *Filter) hides(o *raftlog.Object) bool {
	return f.HidesBarriers && f.Name == "" && f.ID == "" && o.Kind == "config" && strings.HasPrefix(o.Name, barrierPrefix)
}

func (f *Filter) matchesOp(op raftlog.Op) bool { return f.Op == "" || f.Op == op }

func (f *Filter) matchesKind(kind string) bool {
	return len(f.Kinds) == 0 || slices.Contains(f.Kinds, kind)
}

func (f *Filter) matchesName(name string) bool {
	if f.Name == "" || f.Name == name {
		return true
	}
	matches, err := path.Match(f.Name, name)
	return matches && err == nil
}

// matchesMember compares the ID with the raft ID and the node ID. A member has
// neither a name nor a stack.
func (f *Filter) matchesMember(c *raftlog.ConfChange) bool {
	if !f.matchesKind(KindMember) || !f.matchesOp(c.Op) || f.Name != "" || f.Stack != "" {
		return false
	}
	return strings.HasPrefix(fmt.Sprintf("%x", c.Member.RaftID), f.ID) || strings.HasPrefix(c.Member.NodeID, f.ID)
}
