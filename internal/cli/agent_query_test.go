package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestRecentChangesAreThoseOfUsers(t *testing.T) {
	steps := []struct {
		name    string
		edit    func(*api.Service)
		isShown bool
	}{
		{"a hold", func(s *api.Service) {
			s.Spec.Annotations.Labels = map[string]string{workload.HeldLabel: "x"}
			s.Spec.Update = &api.UpdateConfig{Parallelism: 2}
			s.Spec.Endpoint = &api.EndpointSpec{}
			s.Spec.Task.Placement = &api.Placement{Constraints: []string{"node.labels.swarmdr.data.x==present"}}
			s.Spec.Task.ForceUpdate++
			s.Spec.Task.Networks = []*api.NetworkAttachmentConfig{{Target: "n"}}
			s.Spec.Task.GetContainer().Healthcheck = &api.HealthConfig{Test: []string{"NONE"}}
		}, false},
		{"the status of an update", func(s *api.Service) { s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_COMPLETED} }, false},
		{"a deployment that ends the hold", func(s *api.Service) {
			s.Spec.Annotations.Labels = nil
			s.Spec.Endpoint = nil
		}, true},
		{"an image", func(s *api.Service) { s.Spec.Task.GetContainer().Image = "db:2" }, true},
		{"a constraint", func(s *api.Service) { s.Spec.Task.Placement.Constraints = nil }, true},
		{"a label for backups", func(s *api.Service) { s.Spec.Annotations.Labels = map[string]string{workload.PauseLabel: "true"} }, true},
	}
	p := &canarySwarm{work: t.TempDir()}
	swarm := swarmgen.New(t, filepath.Join(p.work, "swarm"), swarmgen.Options{})
	swarm.Update(func(tx store.Tx) error {
		return store.CreateService(tx, &api.Service{ID: "db", Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: "db"},
			Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "db:1"}}},
		}})
	})
	var indexes []uint64
	for _, step := range steps {
		swarm.Update(func(tx store.Tx) error {
			s := store.GetService(tx, "db")
			step.edit(s)
			return store.UpdateService(tx, s)
		})
		indexes = append(indexes, swarm.Index())
	}
	swarm.Close()

	t.Setenv("SWARMDR_CONFIG", os.DevNull)
	_, printed, _ := p.runInto(t, []string{"agent", "query", "changes", "--dir", swarm.Dir})
	var observed struct{ Changes []health.Change }
	require.NoError(t, json.Unmarshal([]byte(printed), &observed))
	for i, step := range steps {
		if slices.ContainsFunc(observed.Changes, func(c health.Change) bool { return c.Index == indexes[i] }) != step.isShown {
			t.Errorf("%s has the index %d, and the changes are %+v", step.name, indexes[i], observed.Changes)
		}
	}
}
