package data_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestEditLastsUnderAnyUpdateSettings edits services that are not held. Each replica then exits once.
func TestEditLastsUnderAnyUpdateSettings(t *testing.T) {
	tier.Need(t, tier.E2E)
	const image = "swarmdr/shell:1"
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.ImportShellImage()
	c, err := engine.Connect(v.Node("m1").DockerHost(), engine.Options{})
	v.Check(err)
	defer c.Close()
	strict := &swarm.UpdateConfig{Parallelism: 1, Delay: time.Hour, Monitor: time.Hour, FailureAction: "rollback", Order: "start-first"}
	for name, before := range map[string]struct {
		settings          *swarm.UpdateConfig
		image, constraint string
	}{
		"constraint": {strict, image, "node.hostname==lost"},
		"default":    {nil, image, "node.hostname==lost"},
		"image":      {strict, "127.0.0.1:1/lost:1", "node.hostname==m1"},
	} {
		part(v, name, func(v *e2e.VolumeRig) {
			spec := swarm.ServiceSpec{
				Annotations: swarm.Annotations{Name: name}, UpdateConfig: before.settings,
				Mode: swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64(3))}},
				TaskTemplate: swarm.TaskSpec{Placement: &swarm.Placement{Constraints: []string{before.constraint}}, ContainerSpec: &swarm.ContainerSpec{
					Image: before.image, StopSignal: "KILL", Env: []string{"SLOT={{.Task.Slot}}"},
					Mounts:  []mount.Mount{{Type: mount.TypeVolume, Source: name, Target: "/data"}},
					Command: []string{"sh", "-c", "cd /data; if [ -e $SLOT ]; then >up$SLOT; exec sleep infinity; fi; >$SLOT; exit 1"},
				}},
			}
			_, err := v.Client("m1").ServiceCreate(v.Context(), client.ServiceCreateOptions{Spec: spec})
			v.Check(err)
			await := func(script string) {
				v.WaitFor(script, func() bool { _, code := v.Shell("m1", script); return code == 0 })
			}
			await("docker service ps " + name + " | grep -E 'Pending|Rejected'")
			v.Check(engine.Daemon{Client: c}.EditService(v.Context(), name, func(s *workload.Service) {
				s.Image = image
				s.Constraints = []string{"node.hostname==m1"}
			}))
			await("cd " + v.VolumeDir("m1", name) + " && ls up1 up2 up3")
			now, err := v.Client("m1").ServiceInspect(v.Context(), name, client.ServiceInspectOptions{})
			v.Check(err)
			if got := now.Service.Spec; !reflect.DeepEqual(got.UpdateConfig, before.settings) || len(got.Labels) > 0 {
				v.Errorf("the service has the update settings %+v and the labels %v", got.UpdateConfig, got.Labels)
			}
		})
	}
}
