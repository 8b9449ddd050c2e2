package recover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Ahead is another manager's log that is newer than the survivor's.
type Ahead struct {
	Position
	// Entries counts the entries that the survivor lacks at least. If the terms differ,
	// it may lack more.
	Entries uint64 `json:"entries"`
	// Given means that the operator discards this log.
	Given bool `json:"given_up"`
}

func (a Ahead) String() string {
	return fmt.Sprintf("%s ends at index %d of term %d", a.Hostname, a.Index, a.Term)
}

// ahead returns the logs that an election would prefer to the survivor's: those with a
// higher term of the last entry, or with the same term and a higher index. The manager
// that a snapshot was taken from may have continued its log.
func (e *Evidence) ahead(others []Position, given []string) ([]Ahead, error) {
	var all []Ahead
	c := e.Contents
	for _, o := range others {
		if o.ClusterID != "" && o.ClusterID != c.ClusterID {
			return nil, fmt.Errorf("%s (node %s) belongs to swarm %s: %w", o.Hostname, o.NodeID, o.ClusterID, ErrOtherSwarm)
		}
		own := o.NodeID == c.NodeID && e.Snapshot == nil
		if own || o.Term < c.Term || (o.Term == c.Term && o.Index <= c.Index) {
			continue
		}
		a := Ahead{Position: o, Given: slices.Contains(given, o.Hostname) || slices.Contains(given, o.NodeID)}
		a.Entries = max(o.Index, c.Index) - c.Index
		all = append(all, a)
	}
	slices.SortStableFunc(all, func(a, b Ahead) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index))
	})
	return all, nil
}

// refuseBehind refuses if another manager has a newer log, or a running one may have one,
// unless the operator discards that log.
func (p *Plan) refuseBehind(e *Evidence, o PlanOptions) (err error) {
	if p.Ahead, err = e.ahead(e.Others, o.Behind); err != nil {
		return err
	}
	var parts []string
	for _, a := range p.Ahead {
		if !a.Given {
			parts = append(parts, fmt.Sprintf("%s, %s", a, a.describeLead(e.Contents.Term)))
		}
	}
	if len(parts) == 0 {
		return e.refuseUnknownPosition(o)
	}
	what := e.Hostname
	how := ""
	if e.Snapshot != nil {
		what = "the snapshot"
		how = ", without a snapshot"
	}
	newest := p.Ahead[0].Hostname
	if d := e.Diagnose(reach.Store{}); d.Step == reach.PlanThere && e.Snapshot == nil { // it chooses among equal logs
		newest = d.Target.Name
	}
	return fmt.Errorf("%w: %s ends at index %d of term %d, but %s. Run the recovery on %s%s", ErrBehind,
		what, e.Contents.Index, e.Contents.Term, strings.Join(parts, ", and "), newest, how)
}

// describeLead describes how far the log is ahead of one that ends in term.
func (a Ahead) describeLead(term uint64) string {
	if a.Term == term {
		return words.Count(a.Entries, "entry", "entries") + " ahead"
	}
	terms := words.Count(a.Term-term, "term", "terms")
	if a.Entries == 0 {
		return terms + " ahead, though not longer"
	}
	return terms + " and " + words.Count(a.Entries, "entry", "entries") + " ahead"
}

// ErrLogPositionUnknown is returned by NewPlan if the log position of a running manager was not
// reported. That log may be newer than the survivor's, and the recovery would delete it.
var ErrLogPositionUnknown = errors.New("the log position of a running manager is unknown")

// unknownPositions returns the running managers whose logs were not compared with the survivor's,
// except those that are discarded.
func (e *Evidence) unknownPositions(given []string) []string {
	var names []string
	called := e.namesOf(e.Peers)
	for i, p := range e.Peers {
		if _, known := e.logOf(p); !known && e.holdsLog(p) && !slices.Contains(given, p.Hostname) && !slices.Contains(given, p.NodeID) {
			names = append(names, called[i])
		}
	}
	return names
}

// logOf returns the position of the peer's log, if it was reported.
func (e *Evidence) logOf(p Peer) (Position, bool) {
	positions := e.Others
	if s := e.Snapshot; s != nil && s.Local != nil {
		positions = append(slices.Clone(positions), *s.Local)
	}
	i := slices.IndexFunc(positions, func(o Position) bool {
		return o.NodeID == p.NodeID || (p.AnswersAs != "" && o.NodeID == p.AnswersAs)
	})
	switch {
	case i >= 0:
		return positions[i], true
	case p.Agent != nil:
		return *p.Agent, true
	}
	return Position{}, false
}

// holdsLog reports whether a manager runs with its log: it answers on its own port, or its dockerd
// does. A dockerd in no swarm has no log, nor has a worker.
func (e *Evidence) holdsLog(p Peer) bool {
	return p.Alive || (!p.Replaced() && slices.ContainsFunc(e.Managers, func(m Manager) bool {
		st := m.Status
		isWorker := st.State == StateActive && !st.Control
		isOther := st.ClusterID != "" && st.ClusterID != e.Contents.ClusterID
		return m.NodeID == p.NodeID && m.Error == "" && st.State != StateInactive && !isWorker && !isOther && !m.hasNoLog
	}))
}

func (e *Evidence) refuseUnknownPosition(o PlanOptions) error {
	names := e.unknownPositions(slices.Concat(o.Behind, o.Fenced))
	if len(names) == 0 {
		return nil
	}
	for i, name := range names {
		if why := e.describeUnknownPosition(name); why != "" {
			names[i] += " (" + why + ")"
		}
	}
	return fmt.Errorf("%w: %s", ErrLogPositionUnknown, strings.Join(names, ", "))
}

// describeUnknownPosition returns the errors that its host and its agent reported instead.
func (e *Evidence) describeUnknownPosition(name string) string {
	var why []string
	for _, m := range e.Managers {
		if m.Name == name && m.LogError != "" {
			why = append(why, m.LogError)
		}
	}
	for _, p := range e.Peers {
		if p.hasName(name) && p.AgentError != "" {
			why = append(why, "its agent: "+p.AgentError)
		}
	}
	return strings.Join(why, "; ")
}

// describeLostLog describes what is lost with the log of an unreachable manager that comes back
// without it. It is empty if nothing is lost.
func (e *Evidence) describeLostLog(p Peer) string {
	log, known := e.logOf(p)
	if !known {
		return "any writes that only this manager has (its log position is unknown)"
	}
	newer, err := e.ahead([]Position{log}, nil)
	if err != nil || len(newer) == 0 {
		return ""
	}
	return "its log, " + newer[0].describeLead(e.Contents.Term)
}
