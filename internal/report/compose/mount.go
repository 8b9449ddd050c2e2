package compose

import (
	"fmt"
	"strings"

	"github.com/moby/swarmkit/v2/api"
)

// mounts exports only the options that belong to each mount's type.
func (x *exporter) mounts(s section, mounts []api.Mount) {
	var items []section
	for i := range mounts {
		items = append(items, x.mount(&mounts[i]))
	}
	s.items("volumes", items)
}

func (x *exporter) mount(m *api.Mount) section {
	s := newSection()
	kind := pop(&m.Type)
	s.text("type", strings.ToLower(kind.String()))
	switch kind {
	case api.MountTypeVolume:
		x.volumeMount(s, m)
	case api.MountTypeCluster:
		x.requireVersion(11)
		s.text("source", x.clusterVolume(pop(&m.Source)))
	case api.MountTypeTmpfs: // Compose refuses a source, and it has no meaning
		if o := m.TmpfsOptions; o != nil {
			positive(s.open("tmpfs"), "size", pop(&o.SizeBytes))
		}
	case api.MountTypeBind:
		s.text("source", pop(&m.Source))
		if o := m.BindOptions; o != nil {
			s.open("bind").text("propagation", strings.ToLower(pop(&o.Propagation).String()))
		}
	default:
		s.text("source", pop(&m.Source))
	}
	s.text("target", pop(&m.Target))
	s.flag("read_only", pop(&m.ReadOnly))
	if c := pop(&m.Consistency); c != api.MountConsistencyDefault {
		s.text("consistency", strings.ToLower(c.String()))
	}
	return s
}

// volumeMount skips the options of anonymous volumes, which Compose does not support.
func (x *exporter) volumeMount(s section, m *api.Mount) {
	if m.Source == "" {
		return
	}
	s.text("source", x.volume(pop(&m.Source), m.VolumeOptions))
	if m.VolumeOptions == nil {
		return
	}
	sub := newSection()
	sub.flag("nocopy", pop(&m.VolumeOptions.NoCopy))
	if path := pop(&m.VolumeOptions.Subpath); path != "" {
		x.requireVersion(13) // docker 26.1 ignores it
		sub.text("subpath", path)
	}
	s.nonEmpty("volume", sub)
}

// volume returns the key of a volume. The same name with other options gets
// another entry, because a swarm knows volumes only through their mounts.
func (x *exporter) volume(name string, o *api.Mount_VolumeOptions) string {
	labels := map[string]string(nil)
	driver := &api.Driver{}
	own := false
	if o != nil {
		own = x.isOwn(o.Labels)
		labels = x.popLabels(&o.Labels)
		if o.DriverConfig != nil {
			*driver = pop(o.DriverConfig)
		}
	}
	what := fmt.Sprintf("%q %v %q %q", name, own, labels, driver)
	short := name
	if own {
		short = x.shortName(name)
	}
	key, known := x.volumes.keyOf(what, short)
	if !known {
		x.defineVolume(key, name, own, labels, driver)
	}
	return key
}

func (x *exporter) defineVolume(key, name string, own bool, labels map[string]string, driver *api.Driver) {
	s := x.volumes.open(key)
	if !own && len(labels) == 0 && driver.Name == "" && len(driver.Options) == 0 {
		external(s, name)
		return
	}
	if !own {
		x.note("volume %s: docker stack deploy adds the stack's label to the labels of the volume", name)
	}
	if !x.isScoped(key, name) {
		s.text("name", name)
	}
	s.text("driver", driver.Name)
	x.mapping(s, "driver_opts", "volumeOptions/driverConfig/options/*", "volume_"+key, driver.Options)
	x.mapping(s, "labels", "mounts/volumeOptions/labels/*", "volume_"+key+"_label", labels)
}

// clusterVolume returns the source for a mount of a cluster volume. A group of
// volumes needs no entry.
func (x *exporter) clusterVolume(name string) string {
	if strings.HasPrefix(name, "group:") {
		return name
	}
	key, known := x.volumes.keyOf("cluster "+name, name)
	if !known {
		external(x.volumes.open(key), name)
		x.note("cluster volume %s must exist", name)
	}
	return key
}
