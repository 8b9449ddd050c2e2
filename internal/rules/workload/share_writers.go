package workload

import (
	"cmp"
	"strings"
)

// ShareWriter is a writable mount through which a copy of the swarm may reach the files of the original.
type ShareWriter struct {
	Service string
	// Storage names the share, or else the path or the volume.
	Storage string
	// IsShared is false if it is not known whether the storage is shared.
	IsShared bool
	// IsStopped means that the service has no replicas.
	IsStopped bool
}

// ShareWriters returns these mounts, ordered by service, whether they get backups or not. shareAt returns the mount point
// of the share that has a path on this host, or "". No path counts as local, because a new host may have other mounts.
func (m *Model) ShareWriters(shareAt func(path string) string) (all []ShareWriter) {
	defined := m.definedVolumes()
	for _, s := range m.services {
		_, isHeld := s.Hold()
		isStopped := s.Replicas == 0 && !s.Global && !s.Job && !isHeld
		for _, mount := range s.Mounts {
			if mount.ReadOnly {
				continue
			}
			if other, ok := defined[Data{mount.Type, mount.Source}]; ok && !mount.definesVolume() {
				mount = other
			}
			if storage, isShared := m.storageOf(s.Service, mount, shareAt); storage != "" {
				all = append(all, ShareWriter{s.Name, storage, isShared, isStopped})
			}
		}
	}
	return all
}

func (m Mount) usesPlugin() bool {
	return m.Type == "cluster" || (m.Driver != "" && m.Driver != "local")
}

func (m Mount) definesVolume() bool { return m.usesPlugin() || len(m.Options) > 0 }

// definedVolumes returns the mounts that create a volume which other services can mount by its name alone.
func (m *Model) definedVolumes() map[Data]Mount {
	defined := map[Data]Mount{}
	for _, s := range m.services {
		for _, mount := range s.Mounts {
			if mount.Source != "" && mount.definesVolume() {
				defined[Data{mount.Type, mount.Source}] = mount
			}
		}
	}
	return defined
}

// storageOf returns no name for a plain volume, a tmpfs or a system path.
func (m *Model) storageOf(s Service, mount Mount, shareAt func(string) string) (name string, isShared bool) {
	volume := "volume " + cmp.Or(mount.Source, "at "+mount.Target)
	kind := strings.ToLower(mount.Options["type"])
	switch {
	case mount.usesPlugin():
		return "plugin " + volume, false
	case IsSharedFileSystem(kind):
		return kind + " " + volume, true
	}
	d := Data{mount.Type, mount.Source}
	place := m.place(d, mount.Options, "")
	share := cmp.Or(m.ShareOf(s, d), m.noteFor(place).Share)
	if share == "" && place.Path != "" {
		share = shareAt(place.Path)
	}
	switch {
	case share != "":
		return share, true
	case m.IsChosen(s, d):
		return cmp.Or(place.Path, volume), true
	case IsSystemPath(place.Path), kind == "tmpfs":
		return "", false
	case mount.Options["device"] != "":
		return cmp.Or(place.Path, volume), false
	}
	return place.Path, false
}
