package spec

import (
	"fmt"
	"reflect"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client/pkg/versions"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

// ServiceFor is like Service, for a dockerd with that API version. dockerd silently drops newer
// fields, so the request omits them and lists them in Unsupported.
func ServiceFor(spec *api.ServiceSpec, version string) (ServiceRequest, error) {
	r, err := Service(spec)
	if err != nil {
		return r, err
	}
	d := downgrade{version: version}
	d.container(r.Spec.TaskTemplate.ContainerSpec)
	if res := r.Spec.TaskTemplate.Resources; res != nil {
		drop(&d, "1.52", "Resources.SwapBytes", &res.SwapBytes)
		drop(&d, "1.52", "Resources.MemorySwappiness", &res.MemorySwappiness)
	}
	r.Unsupported = append(r.Unsupported, d.dropped...)
	return r, nil
}

// downgrade removes the fields that came after an API version (moby api/docs/CHANGELOG.md),
// back to 1.41, the API of Docker 20.10.
type downgrade struct {
	version string
	dropped []string
}

func drop[T any](d *downgrade, since, name string, field *T) {
	if versions.LessThan(d.version, since) && !reflect.ValueOf(unconverted.Pop(field)).IsZero() {
		d.dropped = append(d.dropped, fmt.Sprintf("%s (needs API %s)", name, since))
	}
}

func (d *downgrade) container(c *swarm.ContainerSpec) {
	drop(d, "1.46", "OomScoreAdj", &c.OomScoreAdj)
	if h := c.Healthcheck; h != nil {
		drop(d, "1.44", "Healthcheck.StartInterval", &h.StartInterval)
	}
	if p := c.Privileges; p != nil {
		drop(d, "1.44", "Privileges.Seccomp", &p.Seccomp)
		drop(d, "1.44", "Privileges.AppArmor", &p.AppArmor)
		drop(d, "1.44", "Privileges.NoNewPrivileges", &p.NoNewPrivileges)
	}
	for i, m := range c.Mounts {
		d.mount(fmt.Sprintf("Mounts[%d].", i), m)
	}
}

func (d *downgrade) mount(path string, m mount.Mount) {
	if o := m.BindOptions; o != nil {
		drop(d, "1.42", path+"BindOptions.CreateMountpoint", &o.CreateMountpoint)
		drop(d, "1.44", path+"BindOptions.ReadOnlyNonRecursive", &o.ReadOnlyNonRecursive)
		drop(d, "1.44", path+"BindOptions.ReadOnlyForceRecursive", &o.ReadOnlyForceRecursive)
	}
	if o := m.VolumeOptions; o != nil {
		drop(d, "1.45", path+"VolumeOptions.Subpath", &o.Subpath)
	}
	if o := m.TmpfsOptions; o != nil && len(o.Options) > 0 {
		drop(d, "1.46", path+"TmpfsOptions.Options", &o.Options)
	}
}
