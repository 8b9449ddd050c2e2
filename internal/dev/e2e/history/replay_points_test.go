package history_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecordedPointsInTime records the API's objects while a swarm changes, for an hour in `make soak`.
// Meanwhile the log is compacted, snapshots are taken and expired, and the shipper is killed. Then the
// manager is lost. The store alone must give the same objects at random points, selected by time and
// by index.
func TestRecordedPointsInTime(t *testing.T) {
	tier.Need(t, tier.E2E)
	rounds, picks, length := 8, 8, time.Duration(0)
	if tier.Now() == tier.Soak {
		rounds, picks, length = 240, 50, time.Hour
	}
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.Populate("m1")
	compactEvery(f, "m1", 40)
	moments := recordMoments(f, rounds, length)
	t.Log(f.On("m1", "snapshot", "expire", "--store", f.Store(), "--keep-last", "2", "--allow-shrink", "--delete"))
	t.Log(f.On("m1", "snapshot", "list", "--store", f.Store()))
	f.LoseManagers()
	for _, i := range rand.Perm(rounds)[:picks] {
		m := moments[i]
		for _, at := range []string{m.At.Format(time.RFC3339Nano), fmt.Sprint(m.Index)} {
			wantAgreement(f, "the store at "+at, m, objectsFromLog(f, append(f.SnapshotFlags(), "--at", at)...))
		}
	}
	t.Logf("compared %d of %d moments in %s, up to index %d", picks, rounds, moments[rounds-1].At.Sub(moments[0].At).Round(time.Second), moments[rounds-1].Index)
}

func compactEvery(f *e2e.Fixture, node string, entries uint64) {
	f.Helper()
	c := f.Client(node)
	defer c.Close()
	now, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.Check(err)
	now.Swarm.Spec.Raft.SnapshotInterval = entries
	_, err = c.SwarmUpdate(f.Context(), client.SwarmUpdateOptions{Version: now.Swarm.Version, Spec: now.Swarm.Spec})
	f.Check(err)
}

// recordMoments waits for the shipper before each point in time, because a removal dates from when the
// shipper saw it.
func recordMoments(f *e2e.Fixture, rounds int, length time.Duration) (moments []e2e.Moment) {
	f.Helper()
	shipper, begin := f.StartShipper(), time.Now()
	c := &randomChanges{Fixture: f, api: f.Client("m1")}
	defer c.api.Close()
	for round := range rounds {
		time.Sleep(time.Until(begin.Add(length * time.Duration(round) / time.Duration(rounds-1))))
		if round%(rounds/4) == 1 {
			f.Backup("m1", "--mode", "hot")
		}
		if round == rounds/8 {
			shipper.Killed()
			c.change()
			shipper = f.StartShipper()
		}
		for range 1 + rand.N(50) {
			c.change()
		}
		f.AwaitReplay()
		moments = append(moments, f.Moment())
	}
	f.AwaitReplay()
	shipper.Killed()
	return moments
}

// randomChanges creates and removes objects, and changes a node.
type randomChanges struct {
	*e2e.Fixture
	api      *client.Client
	made     int
	removals []func() error
}

func (c *randomChanges) change() {
	if i := rand.N(60); i < len(c.removals) {
		c.Check(c.removals[i]())
		c.removals = append(c.removals[:i], c.removals[i+1:]...)
		return
	}
	c.made++
	remove, err := c.create(swarm.Annotations{Name: fmt.Sprint("object-", c.made), Labels: map[string]string{"n": fmt.Sprint(c.made)}})
	c.Check(err)
	if remove != nil {
		c.removals = append(c.removals, remove)
	}
}

func (c *randomChanges) create(notes swarm.Annotations) (remove func() error, err error) {
	ctx, name := c.Context(), notes.Name
	only := func(_ any, err error) error { return err }
	switch rand.N(4) {
	case 0:
		_, err = c.Secret("m1", name)
		remove = func() error { return only(c.api.SecretRemove(ctx, name, client.SecretRemoveOptions{})) }
	case 1:
		_, err = c.api.ConfigCreate(ctx, client.ConfigCreateOptions{Spec: swarm.ConfigSpec{Annotations: notes, Data: []byte(name)}})
		remove = func() error { return only(c.api.ConfigRemove(ctx, name, client.ConfigRemoveOptions{})) }
	case 2:
		_, err = c.api.ServiceCreate(ctx, client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
			Annotations: notes, TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage}},
			Mode: swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64)}},
		}})
		remove = func() error { return only(c.api.ServiceRemove(ctx, name, client.ServiceRemoveOptions{})) }
	default:
		c.UpdateNode("m1", c.Nodes("m1")[0].ID, func(spec *swarm.NodeSpec) { spec.Labels = notes.Labels })
	}
	return remove, err
}
