package recover

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// schedulerWith runs service db on the host home, which has the volume pg.
func schedulerWith(home string, hosts ...string) *fakeScheduler {
	f := &fakeScheduler{volumes: map[string]bool{home + "/pg": true}}
	for _, name := range hosts {
		f.Nodes = append(f.Nodes, workload.Node{ID: "id-" + name, Hostname: name, Ready: true, Availability: workload.Active})
	}
	f.Services = []workload.Service{{ID: "id-db", Name: "db", Replicas: 1, Mounts: []workload.Mount{{Type: workload.Volume, Source: "pg"}}}}
	f.Tasks = []workload.Task{{ID: "task", ServiceID: "id-db", Slot: 1, NodeID: "id-" + home, State: "running", Desired: "running"}}
	return f
}

// heldForM2 has the nodes m1, m2 and m3. Service db is held because its volume on m2 was missing.
// These hosts have it now.
func heldForM2(hosts ...string) *fakeScheduler {
	f := schedulerWith("m2", "m1", "m2", "m3")
	workload.New(f.Swarm).Guards(func(workload.Home) bool { return false }, false)[0].Apply(f.service("db"))
	f.Tasks[0].State = "rejected"
	clear(f.volumes)
	for _, name := range hosts {
		f.volumes[name+"/pg"] = true
	}
	return f
}

func TestReleaseService(t *testing.T) {
	lose := func(f *fakeScheduler) { f.Nodes = slices.Delete(f.Nodes, 1, 2) }
	restoring := func(f *fakeScheduler) {
		f.service("db").BeginRestore(workload.Restoring{ID: "1", From: "id-m2", To: "id-m2"})
	}
	for name, c := range map[string]struct {
		data    string // the host that has the volume
		self    string
		prepare func(*fakeScheduler)
		o       ReleaseOptions
		err     error
		want    string
	}{
		"on this host":              {data: "m2", self: "m2", want: "on m2"},
		"on another host":           {data: "m2", self: "m1", want: "on m2"},
		"under a new node ID":       {data: "m2", self: "m1", prepare: func(f *fakeScheduler) { f.Nodes[1].ID = "new" }, want: "on m2"},
		"on a replacement":          {data: "m3", self: "m3", prepare: lose, o: ReleaseOptions{On: []string{"id-m3"}}, want: "on m3"},
		"on the only node":          {data: "m1", self: "m1", prepare: func(f *fakeScheduler) { f.Nodes = f.Nodes[:1] }, want: "on m1"},
		"not copied":                {self: "m2", err: ErrDataMissing, want: "down, held"},
		"not copied to replacement": {data: "m2", self: "m3", o: ReleaseOptions{On: []string{"id-m3"}}, err: ErrDataMissing, want: "down, held"},
		"the node is gone":          {data: "m3", self: "m1", prepare: lose, err: ErrDataMissing, want: "down, held"},
		"the node is down":          {data: "m2", self: "m1", prepare: func(f *fakeScheduler) { f.Nodes[1].Ready = false }, err: ErrDataMissing, want: "down, held"},
		"two nodes have its name": {
			data: "m2", self: "m1", prepare: func(f *fakeScheduler) { f.Nodes[1].ID, f.Nodes[2].Hostname = "new", "m2" }, err: ErrDataMissing, want: "down, held",
		},
		"the task does not start": {
			data: "m2", self: "m2", prepare: func(f *fakeScheduler) { f.broken = map[string]bool{"db": true} }, err: ErrServicesDown, want: "down, label on m2, held",
		},
		"no leader": {
			data: "m2", self: "m2", prepare: func(f *fakeScheduler) { f.refresh = func() error { return errDown } }, err: errDown, want: "down, held",
		},
		"half restored":                 {data: "m2", self: "m2", prepare: restoring, err: ErrRestoreUnfinished, want: "down, held"},
		"half restored on another host": {data: "m2", self: "m1", prepare: restoring, o: ReleaseOptions{On: []string{"id-m2"}}, err: ErrRestoreUnfinished, want: "down, held"},
		"forced half restored":          {data: "m2", self: "m2", prepare: restoring, o: ReleaseOptions{Force: true}, want: "on m2"},
		"forced without data":           {self: "m2", o: ReleaseOptions{Force: true}, want: "on m2, db started empty on m2"},
		"forced without its node":       {self: "m1", prepare: lose, o: ReleaseOptions{Force: true}, want: "on m1, db started empty on m1"},
	} {
		bubble(t, name, func(t *testing.T) {
			f := heldForM2(c.data)
			if c.prepare != nil {
				c.prepare(f)
			}
			c.o.Self, c.o.Wait = "id-"+c.self, time.Minute
			if err := Release(t.Context(), fakeEditor{f, c.self}, "db", c.o); !errors.Is(err, c.err) {
				t.Errorf("got %v, want %v", err, c.err)
			}
			f.want(t, "db", c.want)
		})
	}
}

func TestReleaseServiceThatIsNotHeld(t *testing.T) {
	f := schedulerWith("m2", "m1", "m2")
	for _, name := range []string{"db", "id-db", "other"} {
		if err := Release(t.Context(), fakeEditor{f, "m1"}, name, ReleaseOptions{}); !errors.Is(err, ErrServiceNotHeld) || f.steps > 0 {
			t.Errorf("%s: %d writes, %v", name, f.steps/2, err)
		}
	}
}

func TestReleaseKeepsOtherLabels(t *testing.T) {
	bubble(t, "of the operator and of another hold", func(t *testing.T) {
		f := heldForM2("m2")
		other := workload.Service{ID: "id-other", Name: "other", Replicas: 1}
		workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + other.ID}}.Apply(&other)
		f.Services = append(f.Services, other)
		f.Tasks = append(f.Tasks, workload.Task{ServiceID: other.ID, NodeID: "id-m2", State: "running", Desired: "running"})
		f.Nodes[1].Labels = map[string]string{workload.DataLabelPrefix + other.ID: workload.DataLabelValue, "zone": "a"}
		require.NoError(t, Release(t.Context(), fakeEditor{f, "m1"}, "id-db", ReleaseOptions{Wait: time.Minute}))
		f.want(t, "db", "on m2")
		f.want(t, "other", "on m2, label on m2, held")
		if f.Nodes[1].Labels["zone"] != "a" {
			t.Errorf("m2 has the labels %v", f.Nodes[1].Labels)
		}
	})
}

func TestReleaseAfterAFailedWrite(t *testing.T) {
	for home, on := range map[string][]string{"m2": nil, "m3": {"id-m3"}} {
		for step, done := 1, false; !done; step++ {
			done = true
			bubble(t, fmt.Sprint(home, " ", step), func(t *testing.T) {
				f := heldForM2(home)
				f.failAt = step
				release := func() error {
					return Release(t.Context(), fakeEditor{f, "m1"}, "db", ReleaseOptions{On: on, Wait: time.Minute})
				}
				err := release()
				if done = f.steps < step; errors.Is(err, errInjected) == done {
					t.Fatalf("the first release: %v", err)
				}
				if err := release(); err != nil && !errors.Is(err, ErrServiceNotHeld) {
					t.Error(err)
				}
				f.want(t, "db", "on "+home)
			})
		}
	}
}
