package recovery_test

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// TestAllLostOnOtherManager restores a snapshot of m1 on the host of m2.
func TestAllLostOnOtherManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := e2e.InstalledFirst(t)
	e2e.OnEach(t, []e2e.SwarmCase{{Engine: engines[0], Autolock: true}, {Engine: engines[min(1, len(engines)-1)]}}, restoreOnOtherManager)
}

func restoreOnOtherManager(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	ids := map[string]string{}
	for _, name := range f.Managers() {
		ids[name] = f.NodeID(name)
		f.UpdateNode("m1", ids[name], func(n *swarm.NodeSpec) { n.Labels = map[string]string{"host": name} })
	}
	for name, constraint := range map[string]string{"by-id": "node.id==" + ids["m2"], "by-label": "node.labels.host==m1"} {
		_, err := f.Client("m1").ServiceCreate(f.Context(), client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
			Annotations: swarm.Annotations{Name: name},
			TaskTemplate: swarm.TaskSpec{
				ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage},
				Placement:     &swarm.Placement{Constraints: []string{constraint}},
			},
		}})
		f.Check(err)
	}
	f.WaitFor("both services run", func() bool { return runsOnly(f, "m1", "by-label") && runsOnly(f, "m2", "by-id") })
	f.Backup("m1", "--mode", "hot")
	keyOfM1 := certifiedKey(f, "m1")
	f.Renew(f.Managers()...)

	others := []string{"m1", "m3"}
	flags := slices.Concat(f.SnapshotFlags(), f.ManagerFlags(others))
	if !c.Autolock { // with the flags that are needed on any other host
		flags = append(flags, "--any-signer", "--fenced", "m1,m2", "--advertise-addr", f.Node("m2").Address.String())
	}
	f.WantPrinted("m2", e2e.VerbosePlan(flags), "Survivor   m2, node "+ids["m2"], "this host has the address of m2")
	f.BringBack("m2", flags, others)

	f.WantManagers("m2")
	for _, n := range f.Nodes("m2") {
		if name := n.Description.Hostname; n.ID != ids[name] || n.Spec.Labels["host"] != name {
			f.Errorf("%s was node %s, and is node %s with the labels %v", name, ids[name], n.ID, n.Spec.Labels)
		}
	}
	f.WaitFor("both services run where they ran", func() bool { return runsOnly(f, "m1", "by-label") && runsOnly(f, "m2", "by-id") })
	f.WaitFor("m2 has a key of its own", func() bool { return !bytes.Equal(certifiedKey(f, "m2"), keyOfM1) })
	f.WantKey("m2", c.Autolock)
	f.Backup("m2", "--mode", "hot")
}

// runsOnly reports whether a host has running containers, and all belong to one service.
func runsOnly(f *e2e.Fixture, node, service string) bool {
	r, err := f.Client(node).ContainerList(f.Context(), client.ContainerListOptions{})
	for _, c := range r.Items {
		if c.Labels["com.docker.swarm.service.name"] != service {
			return false
		}
	}
	return err == nil && len(r.Items) > 0
}

// certifiedKey returns the public key in the certificate of a node.
func certifiedKey(f *e2e.Fixture, node string) []byte {
	f.Helper()
	chain, err := nodecert.ReadFS(os.DirFS(f.Node(node).SwarmDir()), nodecert.CertFile)
	f.Check(err)
	return chain[0].RawSubjectPublicKeyInfo
}

// TestAllLostOnNewHost restores a snapshot of m1 on a host that the swarm never had. That host
// takes m1's node ID, while m1 joins it and has the labels and the data.
func TestAllLostOnNewHost(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.OpenFirst, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 1))
		id := f.NodeID("w1")
		f.Succeed("w1", "docker swarm leave")
		f.Succeed("m1", "docker node rm --force "+id)
		app := f.DeployApplication("m1", "m1", "db", "byid", "bylabel")
		f.Backup("m1", "--mode", "hot")
		f.Succeed("m1", "docker swarm leave --force")

		flags := slices.Concat(f.SnapshotFlags(), f.ManagerFlags([]string{"m1"}),
			[]string{"--any-signer", "--fenced", "m1", "--advertise-addr", f.Node("w1").Address.String()})
		f.WantPrinted("w1", e2e.RecoverPlan(flags), "to the new ID of m1 in the constraints of service byid")
		f.BringBack("w1", flags, nil)
		app.WantData("w1")
		for _, n := range f.Nodes("w1") {
			if (n.Spec.Labels["role"] == "db") != (n.Description.Hostname == "m1") {
				f.Errorf("%s has the labels %v", n.Description.Hostname, n.Spec.Labels)
			}
		}
	})
}
