package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// place is where a path leads on this host, whichever links, bind mounts and volumes give it other names.
type place struct {
	// path has no symbolic links. inner is the same directory in the file system with the ID device.
	path, device, inner string
}

func (table mountTable) placeOf(path string) place {
	if path == "" {
		return place{}
	}
	device, inner := table.locate(path)
	return place{path, device, inner}
}

func (p place) contains(other place) bool {
	if other.path == "" {
		return false
	}
	return volumes.IsWithin(other.path, p.path) || (p.device == other.device && volumes.IsWithin(other.inner, p.inner))
}

// user is one mount of a running container.
type user struct {
	engine.ContainerMount
	container engine.Container
	place     place
}

// isWatcher reports whether the container has mounted a part of the host's system, as a monitoring agent does.
func (u user) isWatcher() bool { return u.Volume == "" && workload.IsSystemPath(u.Path) }

// users resolves the mounts of containers. The table resolves the paths that are compared with them.
func (w *worker) users(ctx context.Context, containers []engine.Container) (all []user, table mountTable, err error) {
	before := mounts.Read()
	for _, c := range containers {
		for _, m := range c.Mounts {
			path, err := w.hostPath(ctx, before, m)
			if err != nil {
				return nil, nil, err
			}
			resolved, _ := resolveOther(before, path) // it may be gone
			all = append(all, user{m, c, place{path: cmp.Or(resolved, path)}})
		}
	}
	table = readMounts()
	for i, u := range all {
		all[i].place = table.placeOf(u.place.path)
	}
	return all, table, nil
}

func (w *worker) runningUsers(ctx context.Context) ([]user, mountTable, error) {
	containers, err := w.Engine.Containers(ctx)
	if err != nil {
		return nil, nil, err
	}
	return w.users(ctx, containers)
}

// hostPath asks for the directory that a volume binds, because dockerd may mount it in a namespace of its own. It asks
// once for each volume, so that a pause does not wait for that.
func (w *worker) hostPath(ctx context.Context, table mounts.Table, m engine.ContainerMount) (string, error) {
	if m.Volume == "" || IsAnonymous(m.Volume) || m.HasPlugin {
		return m.Path, nil
	}
	known, found := w.usedVolumes.Load(m.Volume)
	if !found {
		if own := mountsOfVolume(table, m.Volume); len(own.Check(ctx, mounts.GlanceTimeout)) > 0 {
			return own[0].Point, nil
		}
		v, err := w.Engine.Volume(ctx, m.Volume)
		if err != nil || v == nil {
			return m.Path, err
		}
		known, _ = w.usedVolumes.LoadOrStore(m.Volume, v)
	}
	v := known.(*engine.Volume)
	return cmp.Or(workload.BoundDirectory(v.Options), m.Path, v.Mountpoint), nil
}

// hasWriter resolves the mounts of all containers only if none has mounted a source by its name.
func (b *backup) hasWriter(ctx context.Context) (bool, error) {
	for _, c := range b.containers {
		for _, m := range c.Mounts {
			isSource := func(s source) bool { return m.Volume == s.Source || m.Path == s.path }
			if m.Writable && slices.ContainsFunc(b.sources, isSource) {
				return true, nil
			}
		}
	}
	writers, err := b.writers(ctx, b.sources)
	return len(writers) > 0, err
}

// writers returns the containers that can write to the sources.
func (b *backup) writers(ctx context.Context, sources []source) (all []engine.Container, err error) {
	users, table, err := b.runningUsers(ctx)
	for _, s := range sources {
		at := table.placeOf(s.path)
		for _, u := range users {
			isAbove := u.place.contains(at) && !u.isWatcher()
			reaches := u.Volume == s.Source || at.contains(u.place) || isAbove
			if u.Writable && reaches && !slices.ContainsFunc(all, func(c engine.Container) bool { return c.ID == u.container.ID }) {
				all = append(all, u.container)
			}
		}
	}
	return all, err
}

func (rs *restorer) checkUnused(ctx context.Context, containers []engine.Container, targets []target) error {
	users, table, err := rs.users(ctx, containers)
	for _, u := range users {
		for _, t := range targets {
			if t.isUsedBy(u, table) {
				return fmt.Errorf("container %s still uses %s", u.container.Name, t.Data)
			}
		}
	}
	return err
}

// isUsedBy is also true for a mount inside the target, which would keep the old directory, and for one above it that can
// write to it.
func (t target) isUsedBy(u user, table mountTable) bool {
	at := table.placeOf(t.path)
	isSpared := slices.ContainsFunc(t.others, func(other string) bool { return table.placeOf(other).contains(u.place) })
	switch {
	case u.Volume == t.Source, u.Path == t.Source, at.contains(u.place) && !isSpared:
		return true
	case u.Writable && u.place.contains(at) && !u.isWatcher():
		return !t.resumed || t.repeats || pathExists(t.stagingDir()) // otherwise its restore is complete
	}
	return false
}
