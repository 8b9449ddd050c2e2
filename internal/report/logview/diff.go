package logview

import (
	"bufio"
	"errors"
	"io"
	"maps"
	"slices"
	"sort"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Diff compares two states of a swarm.
type Diff struct {
	Before, After Side
	Kinds         []raftlog.Kind
	Stack         string // only objects of this stack, if it is not empty
	All           bool   // include changes that the swarm makes automatically
	Form
}

// Side is one of the two states.
type Side struct {
	node    string
	state   *raftlog.State
	running map[string]int // tasks by service
}

// NewSide wraps the state replayed from a node's log. It drops tasks unless kinds names
// them: most objects are tasks, so this frees memory before the other state is read.
func NewSide(node string, state *raftlog.State, kinds []raftlog.Kind) (Side, error) {
	side := Side{node, state, state.RunningTasks()}
	if slices.Contains(kinds, raftlog.KindTask) {
		return side, nil
	}
	side.state = raftlog.NewState()
	side.state.Index = state.Index
	side.state.Term = state.Term
	for _, kind := range raftlog.Kinds() {
		if kind == raftlog.KindTask {
			continue
		}
		for _, o := range state.OfKind(kind) {
			if err := side.state.Put(o); err != nil {
				return side, err
			}
		}
	}
	return side, nil
}

// ClusterID returns the ID of the side's cluster, or "" if the state has none.
func (s Side) ClusterID() string {
	clusters := s.state.OfKind(raftlog.KindCluster)
	if len(clusters) != 1 {
		return ""
	}
	return clusters[0].ID
}

// diffPrinter writes a diff in one format: changed objects, changed task counts, and
// the end.
type diffPrinter interface {
	change(c raftlog.Change, fields []raftlog.FieldChange) error
	tasks(t taskChange) error
	end(counts map[raftlog.Op]int) error
}

// taskChange is a service whose number of running tasks changed.
type taskChange struct {
	Service string `json:"service"`
	ID      string `json:"id"`
	Before  int    `json:"before"`
	After   int    `json:"after"`
}

// Write writes the differences, and reports whether there are any.
func (d *Diff) Write(w io.Writer) (found bool, err error) {
	out := bufio.NewWriter(w)
	found, err = d.print(d.printer(out))
	return found, errors.Join(err, out.Flush())
}

func (d *Diff) printer(out *bufio.Writer) diffPrinter {
	if d.Format == "json" {
		return newDiffJSON(out, d)
	}
	return newDiffTable(out, d)
}

func (d *Diff) print(p diffPrinter) (found bool, err error) {
	counts := map[raftlog.Op]int{}
	changes := raftlog.Diff(d.Before.state, d.After.state, d.Kinds...)
	order := byName(raftlog.Kinds())
	sort.Slice(changes, func(i, j int) bool { return order(changes[i].Object(), changes[j].Object()) < 0 })
	for _, c := range changes {
		if d.Stack != "" && c.Object().Label(stackLabel) != d.Stack {
			continue
		}
		fields, err := d.fields(c)
		if err != nil {
			return found, err
		}
		if c.Op == raftlog.Update && len(fields) == 0 {
			continue
		}
		found = true
		counts[c.Op]++
		if err := p.change(c, fields); err != nil {
			return found, err
		}
	}
	for _, t := range d.taskChanges() {
		found = true
		if err := p.tasks(t); err != nil {
			return found, err
		}
	}
	return found, p.end(counts)
}

// fields returns the changed fields that are shown.
func (d *Diff) fields(c raftlog.Change) ([]raftlog.FieldChange, error) {
	fields, err := c.Fields(d.Reveal)
	if err != nil || d.All {
		return fields, err
	}
	return slices.DeleteFunc(fields, func(f raftlog.FieldChange) bool { return f.Churn }), nil
}

// taskChanges compares the services that are in both states.
func (d *Diff) taskChanges() []taskChange {
	if !slices.Contains(d.Kinds, raftlog.KindService) {
		return nil
	}
	var all []taskChange
	ids := maps.Clone(d.Before.running)
	maps.Copy(ids, d.After.running)
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		service, ok := d.After.state.Object(raftlog.KindService, id)
		_, was := d.Before.state.Object(raftlog.KindService, id)
		before := d.Before.running[id]
		after := d.After.running[id]
		if !ok || !was || before == after {
			continue
		}
		if d.Stack != "" && service.Label(stackLabel) != d.Stack {
			continue
		}
		all = append(all, taskChange{service.Name, id, before, after})
	}
	return all
}
