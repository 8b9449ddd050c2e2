package workload_test

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/swarmkit/v2/manager/constraint"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// holdLine runs one of
//
//	guards [grows] NODE...      prints the guards if these nodes lack their data
//	hold [grows] NODE...        applies them without printing
//	unguarded NODE...           prints the warnings if these nodes restart
//	held, requirements          print what these methods return
//	short [SERVICE=N]...        prints the shortfalls; by default every task is expected
//	running                     prints the counts
//	unmatched CHANGE NODE       is like "if"
//	next SERVICE SLOT NODE...   replaces the task of a slot; "also" keeps the old one
//	found SERVICE NODE [OLD]    gives a node the label, in place of the node OLD
//	restore SERVICE NODE OLD    begins a restore on a node, of the data of the node OLD
//	down NODE, gone NODE        change a node, as does "rename NODE NAME"
//	reap                        deletes the tasks that have ended
func (w *world) holdLine(t *testing.T, out io.Writer, words []string) {
	m, args := workload.New(w.Swarm), words[1:]
	switch words[0] {
	case "guards":
		printGuards(out, guards(m, args))
	case "hold":
		for _, g := range guards(m, args) {
			g.Apply(w.service(g.Service))
			for _, h := range g.Present {
				w.node(h.Hostname).Labels[g.NodeLabel] = workload.DataLabelValue
			}
		}
	case "held":
		for _, h := range m.Held() {
			fmt.Fprintf(out, "%s is held: %s %s\n", h.Name, h.Text, h.Steps.Sentences())
		}
	case "requirements":
		all := m.Requirements()
		for _, id := range slices.Sorted(maps.Keys(all)) {
			fmt.Fprintln(out, id, "needs", all[id])
		}
	case "short":
		w.printShortfalls(out, m, args)
	case "unguarded":
		fmt.Fprintln(out, strings.Join(m.Unguarded(func(h workload.Home) bool { return slices.Contains(args, h.Hostname) }), "\n"))
	case "after": // the first node leaves, and the last one takes the place of the second
		leaves := func(id string) bool { return id == "id-"+args[0] }
		fmt.Fprintln(out, "running:", m.RunningAfter(leaves, map[string]string{"id-" + args[1]: "id-" + args[len(args)-1]}))
	case "running":
		fmt.Fprintln(out, "running:", m.Running())
	case "unmatched":
		fmt.Fprintln(out, "unmatched:", cmp.Or(m.Unmatched(parseChanges(t, strings.Join(args, " "))...).String(), "none"))
	default:
		w.change(t, words[0], args)
	}
}

func (w *world) change(t *testing.T, verb string, args []string) {
	switch verb {
	case "next", "also":
		slot, _ := strconv.Atoi(args[1])
		for i, task := range w.Tasks {
			if verb == "next" && task.ServiceID == args[0] && task.Slot == slot {
				w.Tasks[i].Desired = "shutdown"
			}
		}
		w.addTasks(args[0], slot, args[2:])
	case "found":
		w.node(args[1]).Labels[workload.DataLabelPrefix+args[0]] = workload.DataLabelValue
		if len(args) > 2 {
			w.service(args[0]).MoveHome("id-"+args[2], "id-"+args[1])
		}
	case "restore":
		w.service(args[0]).BeginRestore(workload.Restoring{From: "id-" + args[2], To: "id-" + args[1]})
	case "down":
		w.node(args[0]).Ready = false
	case "gone":
		w.Nodes = slices.DeleteFunc(w.Nodes, func(n workload.Node) bool { return n.ID == "id-"+args[0] })
	case "rename":
		w.node(args[0]).Hostname = args[1]
	case "reap":
		w.Tasks = slices.DeleteFunc(w.Tasks, func(t workload.Task) bool { return t.Desired == "shutdown" })
	default:
		t.Fatalf("unknown line %q", verb)
	}
}

func (w *world) node(name string) *workload.Node {
	return &w.Nodes[slices.IndexFunc(w.Nodes, func(n workload.Node) bool { return n.ID == "id-"+name })]
}

func guards(m *workload.Model, words []string) []workload.Guard {
	hasData := func(h workload.Home) bool {
		return !h.Awaited && !slices.Contains(words, strings.TrimPrefix(h.NodeID, "id-"))
	}
	return m.Guards(hasData, slices.Contains(words, "grows"))
}

func printGuards(out io.Writer, all []workload.Guard) {
	if len(all) == 0 {
		fmt.Fprintln(out, "no guards")
	}
	for _, g := range all {
		fmt.Fprintf(out, "guard %s: present %v, missing %v, limit %d\n", g.Service, g.Present, g.Missing, g.Limit)
	}
}

func (w *world) printShortfalls(out io.Writer, m *workload.Model, pairs []string) {
	expected := map[string]int{}
	for _, s := range w.Services {
		expected[s.ID] = 1000
	}
	for _, pair := range pairs {
		name, number, _ := strings.Cut(pair, "=")
		expected[name], _ = strconv.Atoi(number)
	}
	all := m.Shortfalls(expected)
	if len(all) == 0 {
		fmt.Fprintln(out, "no shortfall")
	}
	for _, f := range all {
		fmt.Fprintf(out, "%s runs %d of %d, starting %v, waits %v\n  %s\n  %s\n", f.Service, f.Running, f.Expected, f.Starting, f.Waits, f.Reason, f.Remedy)
	}
}

func guardWithLimit(limit int) workload.Guard {
	missing := []workload.Home{{NodeID: "n1", Hostname: "m1", Data: []workload.Data{{Kind: workload.Volume, Source: "pg"}}, Tasks: 1}}
	return workload.Guard{Hold: workload.Hold{NodeLabel: "swarmdr.data.k3jx7wq2ma", Missing: missing, Limit: limit}}
}

func TestReleaseRestoresTheSpec(t *testing.T) {
	for _, own := range []int{0, 1, 3} {
		for _, limits := range [][]int{{0}, {1}, {1, 1}, {1, 2}, {2, 0}, {0, 2}} { // of one recovery after another
			spec := func() workload.Service {
				return workload.Service{Labels: map[string]string{"a": "b"}, Constraints: []string{"node.role == worker", "node.labels.a==b"}, MaxPerNode: own}
			}
			original := spec()
			s := original
			for _, limit := range limits {
				guardWithLimit(limit).Apply(&s)
				if _, held := s.Hold(); !held || len(s.Constraints) != 3 || s.MaxPerNode != cmp.Or(limit, own) {
					t.Errorf("own limit %d, held with %v: %+v", own, limits, s)
				}
			}
			_, err := constraint.Parse(s.Constraints) // the scheduler ignores constraints that do not parse
			require.NoError(t, err)
			s.Unpin()
			s.Unpin()
			delete(s.Labels, workload.HeldLabel)
			if !reflect.DeepEqual(s, spec()) || !reflect.DeepEqual(original, spec()) {
				t.Errorf("own limit %d, held with %v: released as %+v, and the original is %+v", own, limits, s, original)
			}
		}
	}
}

func TestUnpinKeepsTheChangesOfTheOperator(t *testing.T) {
	for _, limit := range []int{0, 1} {
		var s workload.Service
		guardWithLimit(limit).Apply(&s)
		s.Constraints, s.MaxPerNode = append(s.Constraints, "node.hostname==m4"), 5
		s.Unpin()
		if !slices.Equal(s.Constraints, []string{"node.hostname==m4"}) || s.MaxPerNode != 5 {
			t.Errorf("held with limit %d: %+v", limit, s)
		}
	}
}

// Backups keep this label, so the literal must never change.
func TestStoredHoldStaysReadable(t *testing.T) {
	const stored = `{"node_label":"swarmdr.data.k3jx7wq2ma","missing":[{"node_id":"n1","hostname":"m1",` +
		`"data":[{"kind":"volume","source":"pg"}],"tasks":1}],"limit":1,"max_replicas_per_node":3}`
	s := workload.Service{
		Labels: map[string]string{"swarmdr.held": stored}, Constraints: []string{"node.labels.swarmdr.data.k3jx7wq2ma==present"}, MaxPerNode: 1,
	}
	written := workload.Service{MaxPerNode: 3}
	guardWithLimit(1).Apply(&written)
	if !reflect.DeepEqual(written, s) {
		t.Errorf("written as %+v", written)
	}
	want := guardWithLimit(1).Hold
	want.MaxPerNode = 3
	if got, held := s.Hold(); !held || !reflect.DeepEqual(got, want) {
		t.Errorf("read as %+v, held %v", got, held)
	}
	s.Unpin()
	if len(s.Constraints) != 0 || s.MaxPerNode != 3 {
		t.Errorf("released as %+v", s)
	}
}

func TestForeignLabelIsNoHold(t *testing.T) {
	for _, value := range []string{"", "true", "{}", `{"node_label":"role"}`, `{"node_label":"swarmdr.data.x"`} {
		s := workload.Service{Labels: map[string]string{workload.HeldLabel: value}, Constraints: []string{"node.labels.role==present"}}
		s.Unpin()
		if _, held := s.Hold(); held || len(s.Constraints) != 1 {
			t.Errorf("%q: held %v, %+v", value, held, s)
		}
	}
}

// The time must not grow with the square of the tasks on a node, or of the nodes of a service. With 16
// times the tasks, linear growth takes 16 times as long, and quadratic growth 256 times.
func TestHoldsInALargeSwarm(t *testing.T) {
	tier.Need(t, tier.Quick)
	const tasks, factor = 2000, 16
	for _, spread := range []bool{false, true} {
		var small time.Duration
		for range factor {
			small += timeHolds(t, tasks, spread)
		}
		if large := timeHolds(t, factor*tasks, spread); large > 4*small {
			t.Errorf("spread %v: one swarm of %d tasks took %v, and %d swarms of %d took %v", spread, factor*tasks, large, factor, tasks, small)
		}
	}
}

// timeHolds holds a service whose tasks are all on one node, or spread with four on each.
func timeHolds(t *testing.T, tasks int, spread bool) time.Duration {
	nodes := 1
	if spread {
		nodes = tasks / 4
	}
	var w world
	for i := range nodes {
		w.addNode(t, "w"+strconv.Itoa(i), nil)
	}
	w.addService(t, "db", []string{"volume=pg-{{.Task.Slot}}", "image=local"})
	for i := range tasks {
		w.addSlot("db", []string{"w" + strconv.Itoa(i%nodes)})
	}
	begin := cpuTime(t)
	workload.New(w.Swarm).Guards(func(workload.Home) bool { return false }, false)[0].Apply(w.service("db"))
	m := workload.New(w.Swarm)
	held, needs, short := m.Held(), m.Requirements(), m.Shortfalls(m.Running())
	if len(held[0].Awaited) != nodes || len(needs["id-w0"]) <= tasks/nodes || len(short) != 0 {
		t.Errorf("%d nodes: %d are awaited, w0 has %d requirements, shortfalls %v", nodes, len(held[0].Awaited), len(needs["id-w0"]), short)
	}
	return cpuTime(t) - begin
}

// cpuTime does not depend on the load of the machine.
func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano())
}

// Each call must change the placement, or the swarm would not replace a pending task.
func TestRescheduleChangesThePlacementAndNotTheNodes(t *testing.T) {
	s := workload.Service{ID: "db", Name: "db", Constraints: []string{"node.role==worker"}}
	workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "db"}}.Apply(&s)
	nodes := []workload.Node{{ID: "w1", Labels: map[string]string{workload.DataLabelPrefix + "db": workload.DataLabelValue}}, {ID: "w2"}}
	for range 3 {
		before := s.Constraints
		s.Reschedule()
		matching := workload.New(workload.Swarm{Nodes: nodes, Services: []workload.Service{s}}).Needs()[0].Matching
		if slices.Equal(before, s.Constraints) || len(s.Constraints) != 3 || matching != 1 {
			t.Fatalf("%v became %v, which %d nodes match", before, s.Constraints, matching)
		}
	}
	s.Unpin()
	if !slices.Equal(s.Constraints, []string{"node.role==worker"}) {
		t.Errorf("after Unpin: %v", s.Constraints)
	}
}

func TestReplicaWithoutItsData(t *testing.T) {
	var w world
	w.addNode(t, "w1", nil)
	w.addNode(t, "w2", nil)
	w.addService(t, "db", []string{"volume=pg-{{.Task.Slot}}"})
	w.addSlot("db", []string{"w1"})
	w.addSlot("db", []string{"w2"})
	m := workload.New(w.Swarm)
	m.Guards(func(workload.Home) bool { return true }, true)[0].Apply(w.service("db"))
	w.Tasks[0].NodeID, w.Tasks[1].NodeID = w.Tasks[1].NodeID, w.Tasks[0].NodeID
	if short := workload.New(w.Swarm).Shortfalls(m.Running()); len(short) != 1 || short[0].Running != 0 || !strings.Contains(short[0].Reason, "does not have its volume pg-") {
		t.Errorf("swapped replicas have the shortfalls %+v", short)
	}
	w.service("db").AddReplicaData("id-w1", []workload.Data{{Kind: workload.Volume, Source: "pg-2"}})
	w.service("db").AddReplicaData("id-w2", []workload.Data{{Kind: workload.Volume, Source: "pg-1"}})
	if short := workload.New(w.Swarm).Shortfalls(m.Running()); len(short) != 0 {
		t.Errorf("with copies on both nodes, they have the shortfalls %+v", short)
	}
}

func TestTaskThatIsNeverRestartedKeepsItsHome(t *testing.T) {
	var w world
	w.addNode(t, "w1", []string{"down"})
	w.addService(t, "db", []string{"volume=pg"})
	w.addSlot("db", []string{"w1"})
	w.Tasks[0].Desired = "shutdown"
	for replicas, want := range []int{0, 1} {
		w.service("db").Replicas = replicas
		if homes := workload.New(w.Swarm).DataServices()[0].Homes; len(homes) != want {
			t.Errorf("with %d replicas, it has the homes %v", replicas, homes)
		}
	}
}
