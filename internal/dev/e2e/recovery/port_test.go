package recovery_test

import (
	"net"
	"slices"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestPortHeld remotely repairs a manager whose port is in use, as dockerd sometimes leaves it after a
// failed start. The run prints a hint, and finally removes the leftovers of the failed join.
func TestPortHeld(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.OpenFirst, testPortHeld)
}

func testPortHeld(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	leader := f.Leader()
	broken := f.Others(leader)[0]
	acked := f.Secrets(leader, "acked", 3)
	f.CorruptWAL(broken, leader)
	f.Unlock(broken) // only now does dockerd find the damage
	awaitUnreachable(f, leader)
	free := hold(f, broken)
	flags := []string{"--manager", broken + "=" + f.Node(broken).DockerHost(), "--new-id", broken} // a failed join under the old ID leaves nothing
	run := append([]string{"recover", "run", "--confirm", f.Plan(leader, flags).Token}, flags...)
	for range 2 { // in the leave, if dockerd reports the error by then, and in the join
		f.WantExit(1, restartHint, leader, run...)
	}
	if nodes := f.Nodes(leader); !slices.ContainsFunc(nodes, nameless) {
		f.Errorf("the failed join has left nothing: %+v", nodes)
	}
	free()
	f.On(leader, run...)
	f.WantManagers(leader)
	f.WantSecrets(broken, acked)
	wantNames(f, leader)
	if n := len(f.Nodes(leader)); n != 3 {
		f.Errorf("%d node objects", n)
	}
}

func nameless(n swarm.Node) bool { return n.Description.Hostname == "" }

// wantNames checks that no join has left a node object without a name.
func wantNames(f *e2e.Fixture, node string) {
	f.Helper()
	for _, n := range f.Nodes(node) {
		if nameless(n) {
			f.Errorf("left: node %s without a name: role %s, %s", n.ID, n.Spec.Role, n.Status.State)
		}
	}
}

// hold listens on a manager's port as soon as that is free, until free is called.
func hold(f *e2e.Fixture, node string) (free func()) {
	f.Helper()
	var l net.Listener
	f.Soon("the port of "+node+" is free", func() bool {
		var err error
		l, err = e2e.ListenIn(f.Node(node).NetNS(), ":2377")
		return err == nil
	})
	return func() { f.Check(l.Close()) }
}
