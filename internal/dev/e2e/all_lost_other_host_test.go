package e2e

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// TestAllLostOnOtherManager restores a snapshot of m1 on the host of m2.
func TestAllLostOnOtherManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := installedFirst(t)
	onEach(t, []swarmCase{{engine: engines[0], autolock: true}, {engine: engines[min(1, len(engines)-1)]}}, restoreOnOtherManager)
}

func restoreOnOtherManager(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	ids := map[string]string{}
	for _, name := range f.managers() {
		ids[name] = f.nodeID(name)
		f.updateNode("m1", ids[name], func(n *swarm.NodeSpec) { n.Labels = map[string]string{"host": name} })
	}
	for name, constraint := range map[string]string{"by-id": "node.id==" + ids["m2"], "by-label": "node.labels.host==m1"} {
		_, err := f.client("m1").ServiceCreate(f.Context(), client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
			Annotations: swarm.Annotations{Name: name},
			TaskTemplate: swarm.TaskSpec{
				ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage},
				Placement:     &swarm.Placement{Constraints: []string{constraint}},
			},
		}})
		f.check(err)
	}
	f.waitFor("both services run", func() bool { return f.runsOnly("m1", "by-label") && f.runsOnly("m2", "by-id") })
	f.backup("m1", "--mode", "hot")
	keyOfM1 := f.certifiedKey("m1")
	f.renew(f.managers()...)

	others := []string{"m1", "m3"}
	flags := slices.Concat(f.snapshotFlags(), f.managerFlags(others))
	if !c.autolock { // with the flags that are needed on any other host
		flags = append(flags, "--any-signer", "--fenced", "m1,m2", "--advertise-addr", f.node("m2").Address.String())
	}
	f.wantPrinted("m2", append([]string{"recover", "plan"}, flags...), "survivor  m2, node "+ids["m2"], "this host has the address of m2")
	f.bringBack("m2", flags, others)

	f.wantManagers("m2")
	for _, n := range f.nodes("m2") {
		if name := n.Description.Hostname; n.ID != ids[name] || n.Spec.Labels["host"] != name {
			f.Errorf("%s was node %s, and is node %s with the labels %v", name, ids[name], n.ID, n.Spec.Labels)
		}
	}
	f.waitFor("both services run where they ran", func() bool { return f.runsOnly("m1", "by-label") && f.runsOnly("m2", "by-id") })
	f.waitFor("m2 has a key of its own", func() bool { return !bytes.Equal(f.certifiedKey("m2"), keyOfM1) })
	f.wantKey("m2", c.autolock)
	f.backup("m2", "--mode", "hot")
}

// runsOnly reports whether a host has running containers, and all belong to one service.
func (f *fixture) runsOnly(node, service string) bool {
	r, err := f.client(node).ContainerList(f.Context(), client.ContainerListOptions{})
	for _, c := range r.Items {
		if c.Labels["com.docker.swarm.service.name"] != service {
			return false
		}
	}
	return err == nil && len(r.Items) > 0
}

// certifiedKey returns the public key in the certificate of a node.
func (f *fixture) certifiedKey(node string) []byte {
	f.Helper()
	chain, err := nodecert.ReadFS(os.DirFS(f.node(node).SwarmDir()), nodecert.CertFile)
	f.check(err)
	return chain[0].RawSubjectPublicKeyInfo
}

// TestAllLostOnNewHost restores a snapshot of m1 on a host that the swarm never had. That host
// takes m1's node ID, while m1 joins it and has the labels and the data.
func TestAllLostOnNewHost(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), openFirst, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 1))
		id := f.nodeID("w1")
		f.succeed("w1", "docker swarm leave")
		f.succeed("m1", "docker node rm --force "+id)
		app := f.deployApplication("m1", "m1", "db", "byid", "bylabel")
		f.backup("m1", "--mode", "hot")
		f.succeed("m1", "docker swarm leave --force")

		flags := slices.Concat(f.snapshotFlags(), f.managerFlags([]string{"m1"}),
			[]string{"--any-signer", "--fenced", "m1", "--advertise-addr", f.node("w1").Address.String()})
		f.wantPrinted("w1", recoverPlan(flags), "to the new ID of m1 in the constraints of service byid")
		f.bringBack("w1", flags, nil)
		app.wantData("w1")
		for _, n := range f.nodes("w1") {
			if (n.Spec.Labels["role"] == "db") != (n.Description.Hostname == "m1") {
				f.Errorf("%s has the labels %v", n.Description.Hostname, n.Spec.Labels)
			}
		}
	})
}
