package inventory

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	pg  = workload.Data{Kind: workload.Volume, Source: "pg"}
	day = time.Date(2025, 11, 21, 0, 0, 0, 0, time.UTC)
)

func hour(n int) time.Time { return day.Add(time.Duration(n) * time.Hour) }

// namedStore has only a URL, because the inventory must not access a store.
type namedStore struct{ snapshot.Store }

func (namedStore) URL() string { return "file:///backups" }

// fixture has the inputs of New and Judge. db and backup point to its first service and its first backup.
type fixture struct {
	workload.Swarm
	evidence Evidence
	backups  []*volumes.Backup
	db       *workload.Service
	backup   *volumes.Backup

	hasFailedStore bool
}

// newFixture returns a swarm with the policy "all" and the nodes n1 and n2, on the hosts w1 and w2. The service db
// runs on n1, and has a good backup of its volume pg from hour 1.
func newFixture() *fixture {
	f := &fixture{}
	f.Policy.Volumes = workload.AllData
	for _, number := range []string{"1", "2"} {
		n := workload.Node{ID: "n" + number, Hostname: "w" + number, Ready: true, Availability: "active"}
		f.Nodes = append(f.Nodes, n)
		f.evidence.Nodes = append(f.evidence.Nodes, NodeReport{Node: n})
	}
	f.Services = []workload.Service{{ID: "db", Name: "db", Labels: map[string]string{}}}
	f.db = &f.Services[0]
	f.mount("pg", nil)
	f.runOn("n1")
	f.backup = f.backUp(f.Nodes[0], 1)
	return f
}

func (f *fixture) mount(volume string, options map[string]string) {
	f.db.Mounts = append(f.db.Mounts, workload.Mount{Type: workload.Volume, Source: volume, Target: "/" + volume, Options: options})
}

// runOn replaces the tasks of db. Without a node, it stops the service.
func (f *fixture) runOn(nodeIDs ...string) {
	f.db.Replicas = len(nodeIDs)
	f.Tasks = nil
	for i, id := range nodeIDs {
		f.Tasks = append(f.Tasks, workload.Task{ID: "db." + id, ServiceID: "db", Slot: i + 1, NodeID: id, State: "running", Desired: "running"})
	}
}

// backUp adds a backup of pg, which has come into use on the node at that hour.
func (f *fixture) backUp(n workload.Node, at int) *volumes.Backup {
	b := &volumes.Backup{
		Service: "db", NodeID: n.ID, Hostname: n.Hostname, Started: hour(at), Finished: hour(at),
		Method: workload.Live, ByPolicy: true, Store: namedStore{},
	}
	b.Bytes = 1000
	b.Parts = []volumes.Part{{Data: pg, Snapshot: "id", Target: "/pg", UsedSince: hour(at)}}
	f.backups = append(f.backups, b)
	return b
}

// backUpSuspect adds a backup from hour 2 that has shrunk since the first one.
func (f *fixture) backUpSuspect(n workload.Node) {
	b := f.backUp(n, 2)
	b.Suspect = []string{"volume pg has shrunk"}
	b.Shrunk = []string{"/pg"}
	b.ComparedWith = f.backup.NodeID
}

func (f *fixture) inventory() *Inventory {
	return FromRecords(workload.New(f.Swarm), volumes.Records{Newest: f.backups, HasFailedStore: f.hasFailedStore})
}
