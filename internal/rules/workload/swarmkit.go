package workload

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
)

// Decode returns the swarm that swarmkit's nodes, services, tasks and PolicyConfig describe, as a raft log stores
// them. The lists must have no other config.
func Decode[O interface {
	Value() (api.StoreObject, error)
}](lists ...[]O) (Swarm, error) {
	var w Swarm
	for _, list := range lists {
		for _, o := range list {
			value, err := o.Value()
			if err != nil {
				return w, err
			}
			switch v := value.(type) {
			case *api.Node:
				w.Nodes = append(w.Nodes, decodeNode(v))
			case *api.Service:
				w.Services = append(w.Services, decodeService(v))
			case *api.Task:
				w.Tasks = append(w.Tasks, decodeTask(v))
			case *api.Cluster:
				w.Lineage = ParseLineage(v.Spec.Annotations.Labels)
			case *api.Config:
				created, _ := gogotypes.TimestampFromProto(v.Meta.CreatedAt) // a config without a time counts as old
				w.Policy = ParsePolicy(v.Spec.Annotations.Labels, created)
			}
		}
	}
	return w, nil
}

// dockerName returns the name of a value in the Docker API.
func dockerName(enum fmt.Stringer) string { return strings.ToLower(enum.String()) }

func decodeNode(n *api.Node) Node {
	d := cmp.Or(n.Description, &api.NodeDescription{})
	platform := cmp.Or(d.Platform, &api.Platform{})
	resources := cmp.Or(d.Resources, &api.Resources{})
	return Node{
		ID: n.ID, Hostname: d.Hostname, Addr: n.Status.Addr, Manager: n.Spec.DesiredRole == api.NodeRoleManager,
		Ready: n.Status.State == api.NodeStatus_READY, Availability: dockerName(n.Spec.Availability),
		Labels: n.Spec.Annotations.Labels, EngineLabels: cmp.Or(d.Engine, &api.EngineDescription{}).Labels,
		Platform:  Platform{OS: platform.OS, Arch: platform.Architecture},
		Resources: Resources{NanoCPUs: resources.NanoCPUs, MemoryBytes: resources.MemoryBytes},
	}
}

func decodeService(s *api.Service) Service {
	spec := &s.Spec
	w := Service{
		ID: s.ID, Name: spec.Annotations.Name, Labels: spec.Annotations.Labels,
		Global: spec.GetGlobal() != nil || spec.GetGlobalJob() != nil, Job: spec.GetReplicatedJob() != nil || spec.GetGlobalJob() != nil,
	}
	w.Uses = decodeHostUses(spec)
	if created, err := gogotypes.TimestampFromProto(s.Meta.CreatedAt); err == nil {
		w.Created = created
	}
	if u := s.UpdateStatus; u != nil {
		w.Updating = u.State == api.UpdateStatus_UPDATING || u.State == api.UpdateStatus_ROLLBACK_STARTED
	}
	if r := spec.Task.Restart; r != nil {
		w.OneShot = r.Condition != api.RestartOnAny
		w.RestartDelay = time.Duration(r.Delay.GetSeconds()) * time.Second
	}
	if r := spec.GetReplicated(); r != nil {
		w.Replicas = int(r.Replicas)
	}
	if p := spec.Task.Placement; p != nil {
		w.Constraints = p.Constraints
		w.MaxPerNode = int(p.MaxReplicas)
		for _, platform := range p.Platforms {
			w.Platforms = append(w.Platforms, Platform{OS: platform.OS, Arch: platform.Architecture})
		}
	}
	if r := spec.Task.Resources; r != nil && r.Reservations != nil {
		w.Reserved = Resources{NanoCPUs: r.Reservations.NanoCPUs, MemoryBytes: r.Reservations.MemoryBytes}
	}
	if c := spec.Task.GetContainer(); c != nil {
		w.Image, w.MisplacedLabels = c.Image, HasBackupLabel(c.Labels)
		w.Command = DigestOfCommand(c.Command, c.Args)
		for _, m := range c.Mounts {
			mount := Mount{Type: dockerName(m.Type), Source: m.Source, Target: m.Target, ReadOnly: m.ReadOnly}
			if v := m.VolumeOptions; v != nil {
				driver := cmp.Or(v.DriverConfig, &api.Driver{})
				mount.Driver = driver.Name
				mount.Options = driver.Options
				mount.Subpath = v.Subpath
				w.MisplacedLabels = w.MisplacedLabels || HasBackupLabel(v.Labels)
			}
			w.Mounts = append(w.Mounts, mount)
		}
	}
	for _, p := range cmp.Or(spec.Endpoint, &api.EndpointSpec{}).Ports {
		if p.PublishMode == api.PublishModeHost && p.PublishedPort != 0 {
			w.HostPorts = append(w.HostPorts, fmt.Sprintf("%d/%s", p.PublishedPort, dockerName(p.Protocol)))
		}
	}
	return w
}

func decodeTask(t *api.Task) Task {
	created, _ := gogotypes.TimestampFromProto(t.Meta.CreatedAt) // a task without a time counts as the oldest
	changed, _ := gogotypes.TimestampFromProto(t.Status.Timestamp)
	container := t.Status.GetContainer()
	return Task{
		ID: t.ID, ServiceID: t.ServiceID, Slot: int(t.Slot), NodeID: t.NodeID,
		State: dockerName(t.Status.State), Desired: dockerName(t.DesiredState), Created: created, Error: t.Status.Err,
		HasContainer: container != nil && container.ContainerID != "", Changed: changed,
	}
}
