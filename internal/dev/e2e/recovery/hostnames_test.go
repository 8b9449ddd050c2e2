package recovery_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// TestSharedHostNames recovers three managers that are all called ubuntu, beside a worker
// whose host name imitates a line of the plan.
func TestSharedHostNames(t *testing.T) {
	e2e.OnOneEngine(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f, survivor, others, acked := establish(t, c.Lab(3, 1))
		locked, fresh := others[0], others[1]
		ids := []string{f.NodeID(locked), f.NodeID(fresh)}
		drained := drainAndLabel(f, survivor, locked)
		renameHosts(f, survivor, map[string]string{"m1": "ubuntu", "m2": "ubuntu", "m3": "ubuntu", "w1": "w1\nFORGED: reboot\x1b[2K"})
		f.Kill(locked)
		f.Destroy(fresh)

		f.WantExit(2, "several nodes have that host name", survivor, "recover", "plan", "--fenced", "ubuntu")
		f.WantExit(2, "uses another swarm directory", survivor, "recover", "plan", "--dir", copySwarmDir(f, survivor), "--fenced", strings.Join(ids, ","))
		f.WantPrinted(survivor, []string{"runbook", "quorum-lost"}, "--manager "+ids[0]+"=", "--manager "+ids[1]+"=")
		for _, line := range []string{"recover plan --advertise-addr 10.99.0.200", "log state node", "log show --kind node"} {
			if out := f.On(survivor, strings.Fields(line)...); !strings.Contains(out, `w1\u000aFORGED`) || strings.Contains(out, "\nFORGED") || strings.Contains(out, "\x1b") {
				t.Errorf("%s: %q", line, out)
			}
		}

		f.Start(others...)
		flags := []string{"--fenced", strings.Join(ids, ",")}
		for i, name := range others {
			flags = append(flags, "--manager", ids[i]+"="+f.Node(name).DockerHost())
		}
		f.BringBack(survivor, flags, others)
		f.WantSame(survivor, acked)
		wantDrainedAndLabeled(f, survivor, locked, drained)
	})
}

// renameHosts sets the host names of nodes, and waits until the swarm lists them.
func renameHosts(f *e2e.Fixture, manager string, names map[string]string) {
	f.Helper()
	byID := map[string]string{}
	for node, name := range names {
		byID[f.NodeID(node)] = name
		f.Check(e2e.SetHostname(filepath.Join(f.Node(node).Dir(), "uts"), name))
	}
	f.WaitFor("the swarm has the new host names", func() bool {
		return !slices.ContainsFunc(f.Nodes(manager), func(n swarm.Node) bool { return n.Description.Hostname != byID[n.ID] })
	})
}

func drainAndLabel(f *e2e.Fixture, manager, node string) time.Time {
	f.Helper()
	f.UpdateNode(manager, f.NodeID(node), func(s *swarm.NodeSpec) {
		s.Availability, s.Labels = swarm.NodeAvailabilityDrain, map[string]string{"rack": "r7"}
	})
	return time.Now()
}

// wantDrainedAndLabeled checks a node that joined again. Had it been active for a moment,
// it would have a new task of the global service.
func wantDrainedAndLabeled(f *e2e.Fixture, manager, node string, drained time.Time) {
	f.Helper()
	c, id := f.Client(manager), f.NodeID(node)
	defer c.Close()
	now, err := c.NodeInspect(f.Context(), id, client.NodeInspectOptions{})
	f.Check(err)
	tasks, err := c.TaskList(f.Context(), client.TaskListOptions{Filters: make(client.Filters).Add("node", id)})
	f.Check(err)
	tasks.Items = slices.DeleteFunc(tasks.Items, func(t swarm.Task) bool { return t.CreatedAt.Before(drained) })
	if s := now.Node.Spec; s.Availability != swarm.NodeAvailabilityDrain || s.Labels["rack"] != "r7" || len(tasks.Items) > 0 {
		f.Errorf("%s has %d tasks and is %+v", node, len(tasks.Items), s)
	}
}
