package engine

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Spec is the spec of a service. It contains secrets, and lacks the fields that this client does not know.
type Spec struct{ spec swarm.ServiceSpec }

// RemoveServices removes all services, and returns their specs by name. It is meant for a drill's copy of a swarm.
func (c *Client) RemoveServices(ctx context.Context) (map[string]Spec, error) {
	all := map[string]Spec{}
	return all, c.call(ctx, "remove the services", listTimeout, func(ctx context.Context) error {
		list, err := c.api.ServiceList(ctx, client.ServiceListOptions{})
		for _, s := range list.Items {
			all[s.Spec.Name] = Spec{s.Spec}
			if err == nil {
				_, err = c.api.ServiceRemove(ctx, s.ID, client.ServiceRemoveOptions{})
			}
		}
		return err
	})
}

// AddedCapabilities returns the capabilities that the service requests. CreateConfined grants only Docker's default ones.
func (s Spec) AddedCapabilities() []string {
	if c := s.spec.TaskTemplate.ContainerSpec; c != nil {
		return c.CapabilityAdd
	}
	return nil
}

// Privilege describes what the service may do that an ordinary container may not, or returns "". It ignores capabilities.
func (s Spec) Privilege() string {
	c := s.spec.TaskTemplate.ContainerSpec
	if c == nil {
		return "a runtime other than containers"
	}
	p := cmp.Or(c.Privileges, &swarm.Privileges{})
	switch {
	case p.SELinuxContext != nil && *p.SELinuxContext != (swarm.SELinuxContext{}),
		p.Seccomp != nil && cmp.Or(p.Seccomp.Mode, swarm.SeccompModeDefault) != swarm.SeccompModeDefault,
		p.AppArmor != nil && cmp.Or(p.AppArmor.Mode, swarm.AppArmorModeDefault) != swarm.AppArmorModeDefault:
		return "other settings for seccomp, AppArmor or SELinux"
	}
	return ""
}

// Confinement replaces the parts of a Spec that lead to a host.
type Confinement struct {
	ImageID, NodeID string
	// Sources has the plain volume or the path for each mount, by its target. Other binds are left out.
	Sources map[string]string
	// Guard, if set, holds the service from the start.
	Guard *workload.Guard
}

// CreateConfined creates a service with one task, no published ports, and a small local log. Each of its networks is
// replaced by an internal one. It returns the ID.
func (c *Client) CreateConfined(ctx context.Context, s Spec, to Confinement) (id string, err error) {
	old := s.spec.TaskTemplate
	container := *old.ContainerSpec
	container.Image, container.Mounts = to.ImageID, confineMounts(container.Mounts, to.Sources)
	if len(container.CapabilityAdd) > 0 { // it may drop all, and add some default ones again
		container.CapabilityAdd, container.CapabilityDrop = nil, nil
	}
	placed := workload.Service{Labels: maps.Collect(maps.All(s.spec.Labels)), Constraints: []string{"node.id==" + to.NodeID}}
	delete(placed.Labels, workload.HeldLabel)
	delete(placed.Labels, workload.IsolatedLabel)
	if to.Guard != nil {
		to.Guard.Apply(&placed)
	}
	spec := swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: s.spec.Name, Labels: placed.Labels},
		Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64(1))}},
		EndpointSpec: &swarm.EndpointSpec{Mode: swarm.ResolutionModeDNSRR}, // a virtual IP needs IPVS
		UpdateConfig: &swarm.UpdateConfig{FailureAction: swarm.UpdateFailureActionContinue},
		TaskTemplate: swarm.TaskSpec{
			ContainerSpec: &container,
			Resources:     &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: memoryLimit(old)}},
			RestartPolicy: &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionAny, Delay: new(2 * time.Second)},
			Placement:     &swarm.Placement{Constraints: placed.Constraints},
			LogDriver:     &swarm.Driver{Name: "json-file", Options: map[string]string{"max-size": "1m"}},
		},
	}
	err = c.call(ctx, "create service "+spec.Name, callTimeout, func(ctx context.Context) error {
		for _, n := range old.Networks {
			n.Target = "swarmdr-drill-" + n.Target
			n.DriverOpts = nil
			if err := c.createInternal(ctx, n.Target); err != nil {
				return err
			}
			spec.TaskTemplate.Networks = append(spec.TaskTemplate.Networks, n)
		}
		created, err := c.api.ServiceCreate(ctx, client.ServiceCreateOptions{Spec: spec})
		id = created.ID
		return err
	})
	return id, err
}

func memoryLimit(task swarm.TaskSpec) int64 {
	if task.Resources == nil || task.Resources.Limits == nil {
		return 0
	}
	return task.Resources.Limits.MemoryBytes
}

func confineMounts(all []mount.Mount, sources map[string]string) (confined []mount.Mount) {
	for _, m := range all {
		one := mount.Mount{Type: m.Type, Source: sources[m.Target], Target: m.Target, ReadOnly: m.ReadOnly, TmpfsOptions: m.TmpfsOptions}
		if v := m.VolumeOptions; v != nil {
			one.VolumeOptions = &mount.VolumeOptions{NoCopy: v.NoCopy, Subpath: v.Subpath}
		}
		if one.Source != "" || m.Type == mount.TypeTmpfs || m.Type == mount.TypeVolume {
			confined = append(confined, one)
		}
	}
	return confined
}

func (c *Client) createInternal(ctx context.Context, name string) error {
	_, err := c.api.NetworkInspect(ctx, name, client.NetworkInspectOptions{})
	if errdefs.IsNotFound(err) {
		_, err = c.api.NetworkCreate(ctx, name, client.NetworkCreateOptions{Driver: "overlay", Internal: true})
	}
	return err
}

// ServiceLog writes the last lines that the newest container of a service has printed, if one has run. They may
// contain secrets.
func (c *Client) ServiceLog(ctx context.Context, serviceID string, to io.Writer) error {
	return c.call(ctx, "read the log of service "+serviceID, callTimeout, func(ctx context.Context) error {
		filters := make(client.Filters).Add("label", "com.docker.swarm.service.id="+serviceID).Add("status", "running", "exited")
		list, err := c.api.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: filters})
		if err != nil || len(list.Items) == 0 {
			return err
		}
		log, err := c.api.ContainerLogs(ctx, list.Items[0].ID, client.ContainerLogsOptions{ShowStdout: true, ShowStderr: true, Tail: "20"})
		if err != nil {
			return err
		}
		defer log.Close()
		text, err := io.ReadAll(log)
		if len(text) > 0 && !slices.Contains([]byte{1, 2}, text[0]) { // a terminal has no frames
			_, err = to.Write(text)
		} else if err == nil {
			_, err = stdcopy.StdCopy(to, to, bytes.NewReader(text))
		}
		return err
	})
}
