package spec

import (
	"encoding/json"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

func mounts(left []api.Mount) []mount.Mount {
	var all []mount.Mount
	for i := range left {
		m := &left[i]
		all = append(all, mount.Mount{
			Type:          mountType(m),
			Source:        unconverted.Pop(&m.Source),
			Target:        unconverted.Pop(&m.Target),
			ReadOnly:      unconverted.Pop(&m.ReadOnly),
			Consistency:   consistency(m),
			BindOptions:   bindOptions(m.BindOptions),
			VolumeOptions: volumeOptions(m.VolumeOptions),
			TmpfsOptions:  tmpfsOptions(m.TmpfsOptions),
		})
	}
	return all
}

func mountType(m *api.Mount) mount.Type {
	return enum(&m.Type, map[api.Mount_MountType]mount.Type{
		api.MountTypeBind: mount.TypeBind, api.MountTypeVolume: mount.TypeVolume,
		api.MountTypeTmpfs: mount.TypeTmpfs, api.MountTypeNamedPipe: mount.TypeNamedPipe,
		api.MountTypeCluster: mount.TypeCluster,
	})
}

// consistency converts only the default, because dockerd passes no other value on.
func consistency(m *api.Mount) mount.Consistency {
	return enum(&m.Consistency, map[api.Mount_MountConsistency]mount.Consistency{api.MountConsistencyDefault: ""})
}

func bindOptions(left *api.Mount_BindOptions) *mount.BindOptions {
	if left == nil {
		return nil
	}
	return &mount.BindOptions{
		Propagation: enum(&left.Propagation, map[api.Mount_BindOptions_MountPropagation]mount.Propagation{
			api.MountPropagationRPrivate: mount.PropagationRPrivate, api.MountPropagationPrivate: mount.PropagationPrivate,
			api.MountPropagationRShared: mount.PropagationRShared, api.MountPropagationShared: mount.PropagationShared,
			api.MountPropagationRSlave: mount.PropagationRSlave, api.MountPropagationSlave: mount.PropagationSlave,
		}),
		NonRecursive:           unconverted.Pop(&left.NonRecursive),
		CreateMountpoint:       unconverted.Pop(&left.CreateMountpoint),
		ReadOnlyNonRecursive:   unconverted.Pop(&left.ReadOnlyNonRecursive),
		ReadOnlyForceRecursive: unconverted.Pop(&left.ReadOnlyForceRecursive),
	}
}

func volumeOptions(left *api.Mount_VolumeOptions) *mount.VolumeOptions {
	if left == nil {
		return nil
	}
	o := &mount.VolumeOptions{
		NoCopy:  unconverted.Pop(&left.NoCopy),
		Labels:  unconverted.Pop(&left.Labels),
		Subpath: unconverted.Pop(&left.Subpath),
	}
	if d := unconverted.Pop(&left.DriverConfig); d != nil {
		o.DriverConfig = &mount.Driver{Name: d.Name, Options: d.Options}
	}
	return o
}

// tmpfsOptions decodes Options in the form that dockerd has written since API 1.46 (moby
// daemon/cluster/convert/container.go).
func tmpfsOptions(left *api.Mount_TmpfsOptions) *mount.TmpfsOptions {
	if left == nil {
		return nil
	}
	o := &mount.TmpfsOptions{SizeBytes: unconverted.Pop(&left.SizeBytes), Mode: unconverted.Pop(&left.Mode)}
	if json.Unmarshal([]byte(left.Options), &o.Options) == nil {
		left.Options = ""
	}
	return o
}
