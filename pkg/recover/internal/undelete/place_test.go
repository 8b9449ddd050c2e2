package undelete

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// placingSwarm is a fake, because a real swarm needs seconds for each of these histories. Its
// host has every volume but "pruned".
type placingSwarm struct{ *memorySwarm }

func (s *placingSwarm) Workloads(context.Context) (workload.Swarm, error) {
	var objects []raftlog.Object
	for _, v := range s.objects {
		objects = append(objects, objectOf(v))
	}
	swarm, err := workload.Decode(objects)
	swarm.Nodes = s.nodes
	return swarm, err
}

func (*placingSwarm) Has(_ context.Context, what workload.Data) (bool, error) {
	return what.Source != "pruned", nil
}

func (s *placingSwarm) EditNodeLabels(_ context.Context, id string, edit func(map[string]string)) error {
	edit(s.nodes[slices.IndexFunc(s.nodes, func(n workload.Node) bool { return n.ID == id })].Labels)
	return nil
}

// format lists the placement of each service, and the labels of the nodes.
func (s *placingSwarm) format() (lines []string) {
	swarm, _ := s.Workloads(context.Background())
	for _, service := range swarm.Services {
		hold, held := service.Hold()
		lines = append(lines, fmt.Sprintf("service %s: %v, limit %d, held %v, waits for %v", service.Name, service.Constraints, service.MaxPerNode, held, hold.Missing))
	}
	for _, n := range s.nodes {
		if len(n.Labels) > 0 {
			lines = append(lines, fmt.Sprintf("node %s: %v", n.ID, n.Labels))
		}
	}
	return lines
}

func formatPlacement(o Item) (text string) {
	if o.Held {
		text = ", held"
	}
	if p := o.Placement; p != nil {
		text += fmt.Sprintf(", present %v, missing %v, unmatched %v", p.Present, p.Missing, p.Unmatched)
		for _, w := range p.Warnings {
			text += "\nwarning: " + w
		}
	}
	return text
}

func parsePlace(t *testing.T, f []string, st *raftlog.State, swarm *memorySwarm) {
	t.Helper()
	if f[0] == "task" {
		slot := len(st.OfKind(raftlog.KindTask)) + 1
		state := api.TaskState(api.TaskState_value[strings.ToUpper(append(f, "running")[3])])
		require.NoError(t, st.Put(objectOf(&api.Task{
			ID: fmt.Sprint(slot), ServiceID: "old-" + f[1], Slot: uint64(slot), NodeID: f[2], DesiredState: api.TaskStateRunning, Status: api.TaskStatus{State: state},
		})))
		return
	}
	for name := range strings.SplitSeq(f[2], ",") {
		n := workload.Node{ID: name, Hostname: name, Ready: true, Availability: workload.Active, Labels: map[string]string{}}
		for _, word := range f[3:] {
			switch key, value, _ := strings.Cut(word, "="); key {
			case "id":
				n.ID = value
			case "down":
				n.Ready = false
			default:
				n.Labels[key] = value
			}
		}
		if f[1] == "now" {
			swarm.nodes = append(swarm.nodes, n)
			continue
		}
		require.NoError(t, st.Put(objectOf(&api.Node{
			ID: n.ID, Description: &api.NodeDescription{Hostname: name}, Spec: api.NodeSpec{Annotations: api.Annotations{Labels: n.Labels}},
		})))
	}
}

func parsePlacement(s *workload.Service, name string, words []string) {
	for _, word := range words {
		switch option, value, _ := strings.Cut(word, "="); option {
		case "where":
			s.Constraints = append(s.Constraints, "node."+value)
		case "held":
			g := workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "old-" + name}}
			if value != "" {
				g.Missing = []workload.Home{{NodeID: value, Hostname: value, Data: []workload.Data{{Kind: workload.Volume, Source: "v"}}, Tasks: 1}}
			}
			g.Apply(s)
		case "unpinned":
			s.Unpin()
		}
	}
}

func TestHoldKeepsTheToken(t *testing.T) {
	const input = "then service db local=v\nundelete all\n"
	var tokens []string
	for _, nodes := range []string{"", "task db w1\nnode then w1\nnode now m1,w1", "task db w1\nnode now m1"} {
		o, _ := parseUndelete(t, input+nodes)
		u, err := NewPlan(t.Context(), o)
		require.NoError(t, err)
		tokens = append(tokens, u.Token)
	}
	if len(slices.Compact(tokens)) != 1 {
		t.Errorf("tokens %v", tokens)
	}
}
