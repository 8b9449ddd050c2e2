package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"
)

// TestSharedHostNames recovers three managers that are all called ubuntu, beside a worker
// whose host name imitates a line of the plan.
func TestSharedHostNames(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f, survivor, others, acked := establish(t, c.lab(3, 1))
		locked, fresh := others[0], others[1]
		ids := []string{f.nodeID(locked), f.nodeID(fresh)}
		drained := f.drainAndLabel(survivor, locked)
		f.renameHosts(survivor, map[string]string{"m1": "ubuntu", "m2": "ubuntu", "m3": "ubuntu", "w1": "w1\nFORGED: reboot\x1b[2K"})
		f.kill(locked)
		f.destroy(fresh)

		f.wantExit(2, "several nodes have that host name", survivor, "recover", "plan", "--fenced", "ubuntu")
		f.wantExit(2, "uses another swarm directory", survivor, "recover", "plan", "--dir", f.copySwarmDir(survivor), "--fenced", strings.Join(ids, ","))
		f.wantPrinted(survivor, []string{"runbook", "quorum-lost"}, "--manager "+ids[0]+"=", "--manager "+ids[1]+"=")
		for _, line := range []string{"recover plan --advertise-addr 10.99.0.200", "log state node", "log show --kind node"} {
			if out := f.on(survivor, strings.Fields(line)...); !strings.Contains(out, `w1\u000aFORGED`) || strings.Contains(out, "\nFORGED") || strings.Contains(out, "\x1b") {
				t.Errorf("%s: %q", line, out)
			}
		}

		f.start(others...)
		flags := []string{"--fenced", strings.Join(ids, ",")}
		for i, name := range others {
			flags = append(flags, "--manager", ids[i]+"="+f.node(name).DockerHost())
		}
		f.bringBack(survivor, flags, others)
		f.wantSame(survivor, acked)
		f.wantDrainedAndLabeled(survivor, locked, drained)
	})
}

// renameHosts sets the host names of nodes, and waits until the swarm lists them.
func (f *fixture) renameHosts(manager string, names map[string]string) {
	f.Helper()
	byID := map[string]string{}
	for node, name := range names {
		byID[f.nodeID(node)] = name
		f.check(setHostname(filepath.Join(f.node(node).Dir(), "uts"), name))
	}
	f.waitFor("the swarm has the new host names", func() bool {
		return !slices.ContainsFunc(f.nodes(manager), func(n swarm.Node) bool { return n.Description.Hostname != byID[n.ID] })
	})
}

// setHostname works in a UTS namespace, and also takes names that hostname(1) refuses.
func setHostname(namespace, name string) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/uts")
	if err != nil {
		return err
	}
	defer own.Close()
	other, err := os.Open(namespace)
	if err != nil {
		return err
	}
	defer other.Close()
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWUTS); err != nil {
		return err
	}
	return errors.Join(unix.Sethostname([]byte(name)), unix.Setns(int(own.Fd()), unix.CLONE_NEWUTS))
}

func (f *fixture) drainAndLabel(manager, node string) time.Time {
	f.Helper()
	f.updateNode(manager, f.nodeID(node), func(s *swarm.NodeSpec) {
		s.Availability, s.Labels = swarm.NodeAvailabilityDrain, map[string]string{"rack": "r7"}
	})
	return time.Now()
}

// wantDrainedAndLabeled checks a node that joined again. Had it been active for a moment,
// it would have a new task of the global service.
func (f *fixture) wantDrainedAndLabeled(manager, node string, drained time.Time) {
	f.Helper()
	c, id := f.client(manager), f.nodeID(node)
	defer c.Close()
	now, err := c.NodeInspect(f.Context(), id, client.NodeInspectOptions{})
	f.check(err)
	tasks, err := c.TaskList(f.Context(), client.TaskListOptions{Filters: make(client.Filters).Add("node", id)})
	f.check(err)
	tasks.Items = slices.DeleteFunc(tasks.Items, func(t swarm.Task) bool { return t.CreatedAt.Before(drained) })
	if s := now.Node.Spec; s.Availability != swarm.NodeAvailabilityDrain || s.Labels["rack"] != "r7" || len(tasks.Items) > 0 {
		f.Errorf("%s has %d tasks and is %+v", node, len(tasks.Items), s)
	}
}
