package e2e

import (
	"net"
	"slices"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestPortHeld remotely repairs a manager whose port is in use, as dockerd sometimes leaves it after a
// failed start. The run prints a hint, and finally removes the leftovers of the failed join.
func TestPortHeld(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), openFirst, testPortHeld)
}

func testPortHeld(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	leader := f.leader()
	broken := f.others(leader)[0]
	acked := f.secrets(leader, "acked", 3)
	f.corruptWAL(broken, leader)
	f.unlock(broken) // only now does dockerd find the damage
	f.awaitUnreachable(leader)
	free := f.hold(broken)
	flags := []string{"--manager", broken + "=" + f.node(broken).DockerHost(), "--new-id", broken} // a failed join under the old ID leaves nothing
	run := append([]string{"recover", "run", "--confirm", f.plan(leader, flags).Token}, flags...)
	for range 2 { // in the leave, if dockerd reports the error by then, and in the join
		f.wantExit(1, restartHint, leader, run...)
	}
	if nodes := f.nodes(leader); !slices.ContainsFunc(nodes, nameless) {
		f.Errorf("the failed join has left nothing: %+v", nodes)
	}
	free()
	f.on(leader, run...)
	f.wantManagers(leader)
	f.wantSecrets(broken, acked)
	f.wantNames(leader)
	if n := len(f.nodes(leader)); n != 3 {
		f.Errorf("%d node objects", n)
	}
}

func nameless(n swarm.Node) bool { return n.Description.Hostname == "" }

// wantNames checks that no join has left a node object without a name.
func (f *fixture) wantNames(node string) {
	f.Helper()
	for _, n := range f.nodes(node) {
		if nameless(n) {
			f.Errorf("left: node %s without a name: role %s, %s", n.ID, n.Spec.Role, n.Status.State)
		}
	}
}

// hold listens on a manager's port as soon as that is free, until free is called.
func (f *fixture) hold(node string) (free func()) {
	f.Helper()
	var l net.Listener
	f.soon("the port of "+node+" is free", func() bool {
		var err error
		l, err = listenIn(f.node(node).NetNS(), ":2377")
		return err == nil
	})
	return func() { f.check(l.Close()) }
}

// listenIn listens in another network namespace.
func listenIn(namespace, addr string) (l net.Listener, err error) {
	err = lab.InNetwork(namespace, func() error {
		l, err = net.Listen("tcp4", addr)
		return err
	})
	return l, err
}
