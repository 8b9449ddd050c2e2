package recover

import (
	"crypto/x509"
	"errors"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	addrOfM2  = "10.99.0.12"
	addrOfM3  = "10.99.0.13"
	addrOfNew = "10.98.0.9"
)

// hostCase is a snapshot of m3 on a host that has the address of m2. Each node has its name in the
// label "host", m3 is drained, and every service is pinned to m3. No other manager is named.
type hostCase struct {
	*fakeSwarm
	before *snapshot.VerifiedDir
	ids    map[string]string
	o      RunOptions
}

func newHostCase(t *testing.T, externalCA bool) *hostCase {
	t.Helper()
	c := &hostCase{fakeSwarm: newFakeSwarm(t, fixture.Autolock), ids: map[string]string{}}
	old := c.verified()
	var changes []raftlog.Action
	for _, o := range old.State.Objects() {
		changed, err := o.Edit(old.State.Index+1, func(value api.StoreObject) {
			switch v := value.(type) {
			case *api.Node:
				c.ids[o.Name] = v.ID
				v.Spec.Annotations.Labels = map[string]string{"host": o.Name, "swarmdr.data." + o.Name: "present"}
				if o.Name == "m3" {
					v.Spec.Availability = api.NodeAvailabilityDrain
				}
			case *api.Service:
				v.Spec.Task.Placement = &api.Placement{Constraints: []string{"node.id == " + old.Contents.NodeID}}
			case *api.Cluster:
				if externalCA {
					v.RootCA.CAKey = nil
				}
			}
		})
		require.NoError(t, err)
		if changed.Version() != o.Version() {
			changes = append(changes, raftlog.Action{Op: raftlog.Update, Object: changed})
		}
	}
	require.NoError(t, raftlog.Amend(c.swarm.Dir, old.NodeKey.DEKs(), old.NodeKey.DEKs(), changes))
	before, source := c.lose(t)
	c.before, c.o = before, c.lostOptions(t.TempDir(), source, PlanOptions{Fenced: []string{"m1", "m2", "m3"}})
	c.o.Gather.Managers = nil
	c.at(addrOfM2)
	return c
}

// at gives the host an address, and advertises it.
func (c *hostCase) at(addr string) {
	c.o.Gather.Snapshot.Addrs = []netip.Addr{netip.MustParseAddr(addr)}
	c.o.Gather.Advertise, c.o.Plan.Advertise = addr, addr
}

// name names a manager on another host, whose dockerd is in no swarm.
func (c *hostCase) name(name string) *fakeDaemon {
	c.others[name] = &fakeDaemon{swarm: c.fakeSwarm, name: name, state: StateInactive}
	c.o.Gather.Managers = append(c.o.Gather.Managers, NamedDaemon{Name: name, Host: "ssh://" + name, Daemon: c.others[name]})
	return c.others[name]
}

// leaveFile leaves a file in the swarm directory of this host.
func (c *hostCase) leaveFile(name string, data []byte) {
	require.NoError(c.t, os.MkdirAll(filepath.Dir(filepath.Join(c.swarm.Dir, name)), 0o700))
	c.write(name, data)
}

func (c *hostCase) leaveCertificateOf(name string) {
	_, opened, err := c.o.Gather.Snapshot.Open(c.t.Context())
	require.NoError(c.t, err)
	cert, err := nodedir.CertificateAs(opened, c.before.State, c.ids[name])
	require.NoError(c.t, err)
	c.leaveFile(nodecert.CertFile, cert)
}

func (c *hostCase) answerAt(addr, name string) {
	c.o.Gather.Prober = proberFunc(func(asked string) Answer {
		if asked == addr+":2377" && (addr != addrOfM2 || !c.down) {
			return Answer{NodeID: c.ids[name]}
		}
		return Answer{}
	})
}

func (c *hostCase) wantNode(t *testing.T, name string, labels map[string]string, availability api.NodeSpec_Availability) *api.Node {
	t.Helper()
	now := c.verified()
	n, err := now.State.Node(now.Contents.NodeID)
	require.NoError(t, err)
	if n.ID != c.ids[name] || !maps.Equal(n.Spec.Annotations.Labels, labels) || n.Spec.Availability != availability {
		t.Errorf("this host is node %s with %v, %s; want the ID of %s in %v", n.ID, n.Spec.Annotations.Labels, n.Spec.Availability, name, c.ids)
	}
	return n
}

func TestAllLostRecognizesTheHost(t *testing.T) {
	for _, test := range []struct {
		name     string
		change   func(*hostCase)
		want, by string
	}{
		{"address", func(*hostCase) {}, "m2", "address"},
		{"address behind NAT", func(c *hostCase) { c.o.Gather.Snapshot.Addrs[0] = netip.MustParseAddr(addrOfNew) }, "m2", "address"},
		{"certificate before address", func(c *hostCase) { c.leaveCertificateOf("m1") }, "m1", "node certificate"},
		{"address before name", func(c *hostCase) { c.o.Gather.Snapshot.Hostname = "m1" }, "m2", "address"},
		{"name", func(c *hostCase) { c.at(addrOfNew); c.o.Gather.Snapshot.Hostname = "m1" }, "m1", "host name"},
		{"name of a worker", func(c *hostCase) { c.at(addrOfNew); c.o.Gather.Snapshot.Hostname = "w1" }, "m3", ""},
		{"disk of the snapshot's manager", func(c *hostCase) { c.leaveCertificateOf("m3") }, "m3", ""},
		{"address of the snapshot's manager", func(c *hostCase) { c.at(addrOfM3); c.o.Gather.Snapshot.Hostname = "m1" }, "m3", ""},
		{"named as another host", func(c *hostCase) { c.name("m2") }, "m3", ""},
	} {
		bubble(t, test.name, func(t *testing.T) {
			c := newHostCase(t, false)
			test.change(c)
			e := gather(t, c.o.Gather)
			if e.Hostname != test.want || e.Contents.NodeID != c.ids[test.want] || e.Snapshot.RecognizedBy != test.by || e.Snapshot.OtherHost != nil {
				t.Errorf("this host becomes %s: %+v", e.Hostname, e.Snapshot)
			}
			if len(e.Peers) != 2 || slices.ContainsFunc(e.Peers, func(p Peer) bool { return p.Hostname == test.want }) {
				t.Errorf("peers %+v", e.Peers)
			}
		})
	}
}

func TestAllLostAsOtherVoterKilledAnywhere(t *testing.T) {
	killedAnywhere(t, 10, func(t *testing.T) (*fakeSwarm, RunOptions, func(*Journal)) {
		c := newHostCase(t, false)
		return c.fakeSwarm, c.o, func(j *Journal) {
			n := c.wantNode(t, "m2", map[string]string{"host": "m2", "swarmdr.data.m2": "present"}, api.NodeAvailabilityActive)
			members := c.verified().State.Members
			if len(members) != 1 || !slices.Contains(c.before.State.Members, members[0]) || members[0].NodeID != n.ID {
				t.Errorf("members %+v, before %+v", members, c.before.State.Members)
			}
			if j.Plan.Method != Rebuild || j.Plan.NewAddresses() != nil || n.Certificate.Status.State != api.IssuanceStateRotate {
				t.Errorf("method %s, new addresses %v, certificate %s", j.Plan.Method, j.Plan.NewAddresses(), n.Certificate.Status.State)
			}
		}
	})
}

// The agents must see the same node before and after the swap.
func TestAllLostAsOtherVoterGivesAgentsItsCertificate(t *testing.T) {
	bubble(t, "m2", func(t *testing.T) {
		c := newHostCase(t, false)
		gather(t, c.o.Gather)
		chain, err := nodecert.Parse(c.o.Gather.Snapshot.Certificate)
		require.NoError(t, err)
		cluster, err := c.before.State.Cluster()
		require.NoError(t, err)
		roots, err := nodecert.Parse(cluster.RootCA.CACert)
		require.NoError(t, err)
		_, err = chain[0].Verify(x509.VerifyOptions{Roots: nodecert.Pool(roots), DNSName: c.ids["m2"]})
		if err != nil || chain[0].Subject.CommonName != c.ids["m2"] {
			t.Errorf("%s: %v", chain[0].Subject, err)
		}
	})
}

func TestAllLostAsOtherVoterKeepsItsSettings(t *testing.T) {
	bubble(t, "m2", func(t *testing.T) {
		c := newHostCase(t, false)
		c.leaveCertificateOf("m2")
		c.leaveFile(nodedir.SettingsFile, []byte(`{"DataPathAddr":"10.97.0.12"}`))
		c.answerAt(addrOfM2, "m2") // its own dockerd
		c.o.Plan.Advertise, c.o.Gather.Advertise = "", ""
		_, err := Run(t.Context(), planned(t, c.o).Token, c.o)
		require.NoError(t, err)
		if set, err := nodedir.ReadSettings(c.swarm.Dir); err != nil || set.DataPathAddr != "10.97.0.12" {
			t.Errorf("%+v, %v", set, err)
		}
	})
}

func TestAllLostAsOtherVoterRefuses(t *testing.T) {
	for _, test := range []struct {
		name       string
		change     func(*hostCase)
		want       error
		host, addr string
	}{
		{"it answers at a peer's address", func(c *hostCase) { c.answerAt(addrOfM3, "m2") }, ErrSharedID, "m2", "10.99.0.13:2377"},
		{"it answers at its old address", func(c *hostCase) {
			c.leaveCertificateOf("m2")
			c.at(addrOfNew)
			c.answerAt(addrOfM2, "m2")
		}, ErrSharedID, "m2", "10.99.0.12:2377"},
		{"a named daemon is that node", func(c *hostCase) {
			d := c.name("m1")
			d.state, d.id = StatePending, c.ids["m2"]
		}, ErrSharedID, "m2", "ssh://m1"},
		{"force-new-cluster", func(c *hostCase) { c.o.Plan.Method = ForceNewCluster }, errForceKeepsID, "m3", ""},
	} {
		bubble(t, test.name, func(t *testing.T) {
			c := newHostCase(t, false)
			test.change(c)
			if _, err := NewPlan(gather(t, c.o.Gather), c.o.Plan); !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.host) || !strings.Contains(err.Error(), test.addr) {
				t.Errorf("got %v", err)
			}
		})
	}
	bubble(t, "it answers again before the swap", func(t *testing.T) {
		c := newHostCase(t, false)
		c.o.Gather.Prober = proberFunc(func(addr string) Answer {
			if c.down && addr == addrOfM3+":2377" {
				return Answer{NodeID: c.ids["m2"]}
			}
			return Answer{}
		})
		if _, err := Run(t.Context(), planned(t, c.o).Token, c.o); !errors.Is(err, ErrSharedID) || c.down {
			t.Errorf("down %v, %v", c.down, err)
		}
	})
}

func TestAllLostWithoutCAKeyKeepsTheLabels(t *testing.T) {
	bubble(t, "m2", func(t *testing.T) {
		c := newHostCase(t, true)
		j, err := Run(t.Context(), planned(t, c.o).Token, c.o)
		require.NoError(t, err)
		c.wantNode(t, "m3", map[string]string{"host": "m2", "swarmdr.data.m3": "present"}, api.NodeAvailabilityActive)
		warnings := strings.Join(j.Plan.Warnings, "\n")
		for _, want := range []string{"this host is m2, but cannot keep", "the labels of m3 are not restored: host.", "--availability drain m3", "names node " + c.ids["m3"]} {
			if !strings.Contains(warnings, want) || strings.Contains(warnings, "the labels of m2 are lost") {
				t.Errorf("want %q, and no loss of the labels of m2, in\n%s", want, warnings)
			}
		}
	})
}

func TestAllLostOnNewHostLeavesTheLabels(t *testing.T) {
	bubble(t, "m3 is named", func(t *testing.T) {
		c := newHostCase(t, false)
		c.at(addrOfNew)
		c.name("m3")
		_, err := Run(t.Context(), planned(t, c.o).Token, c.o)
		require.NoError(t, err)
		c.wantNode(t, "m3", map[string]string{"swarmdr.data.m3": "present"}, api.NodeAvailabilityActive)
	})
}
