package engine

import (
	"testing"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"
)

// An update counts as in progress until its rollback is complete.
func TestServiceUpdate(t *testing.T) {
	for state, want := range map[swarm.UpdateState]string{
		"": "", swarm.UpdateStateUpdating: "", swarm.UpdateStateRollbackStarted: "",
		swarm.UpdateStateCompleted: "completed", swarm.UpdateStatePaused: "paused", swarm.UpdateStateRollbackCompleted: "rollback_completed",
	} {
		s := swarm.Service{}
		if state != "" {
			s.UpdateStatus = &swarm.UpdateStatus{State: state}
		}
		got := service(s, nil)
		if got.Ended != want || got.Updating != (state != "" && want == "") {
			t.Errorf("%s: updating %v, ended %q", state, got.Updating, got.Ended)
		}
	}
}

// A rebalance must not move a task away from its data.
func TestServiceBound(t *testing.T) {
	mounting := func(m mount.Mount) swarm.TaskSpec {
		return swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Mounts: []mount.Mount{m}}}
	}
	nfs := &mount.VolumeOptions{DriverConfig: &mount.Driver{Options: map[string]string{"type": "nfs"}}}
	for name, c := range map[string]struct {
		task  swarm.TaskSpec
		bound bool
	}{
		"stateless":     {swarm.TaskSpec{}, false},
		"constraint":    {swarm.TaskSpec{Placement: &swarm.Placement{Constraints: []string{"node.role==worker"}}}, true},
		"local volume":  {mounting(mount.Mount{Type: mount.TypeVolume, Source: "db"}), true},
		"bind mount":    {mounting(mount.Mount{Type: mount.TypeBind, Source: "/srv/db"}), true},
		"NFS volume":    {mounting(mount.Mount{Type: mount.TypeVolume, Source: "db", VolumeOptions: nfs}), false},
		"Docker socket": {mounting(mount.Mount{Type: mount.TypeBind, Source: "/var/run/docker.sock"}), false},
	} {
		if got := service(swarm.Service{Spec: swarm.ServiceSpec{TaskTemplate: c.task}}, nil).Bound; got != c.bound {
			t.Errorf("%s: bound is %v", name, got)
		}
	}
}
