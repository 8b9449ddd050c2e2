package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// Found is a mount of a survey. Its Failure explains why it cannot be backed up.
type Found struct {
	workload.Data
	Failure
	// Path has no symbolic links.
	Path  string `json:"path,omitempty"`
	File  bool   `json:"file,omitempty"`
	Empty bool   `json:"empty,omitempty"`
	// OnHost means that the path needs the permission of the configuration. Shared is set on a shared file system,
	// and is the same on each node that has that directory.
	OnHost bool   `json:"on_host,omitempty"`
	Shared string `json:"shared,omitempty"`
	// Share is workload.SharedData.Share.
	Share string `json:"share,omitempty"`
	// Server and Export are as in workload.SharedData. Declared means that only the policy calls the file system a share.
	Server   string `json:"server,omitempty"`
	Export   string `json:"export,omitempty"`
	Declared bool   `json:"declared,omitempty"`
	// Size is in bytes. SearchTruncated means that the search has stopped before it had seen all files.
	Size            int64      `json:"size,omitempty"`
	SearchTruncated bool       `json:"larger,omitempty"`
	Databases       []Database `json:"databases,omitempty"`
	// Unread are the entries that the search could not read.
	Unread []Unread `json:"unread,omitempty"`
	// Matched are the patterns of Request.ExcludeFiles that match a file or a directory outside of the databases.
	Matched []string `json:"matched,omitempty"`
	// SavedRedis means that it has the periodic save of Redis, and no append-only file.
	SavedRedis bool `json:"saved_redis,omitempty"`
}

// Container is a running container that does not belong to a service.
type Container struct {
	Name string `json:"name"`
	// Data leaves out what nobody would miss.
	Data []workload.Data `json:"data,omitempty"`
}

// Task describes a running container of a service, where that differs from the service's spec.
type Task struct {
	ServiceID string `json:"service_id"`
	// Anonymous are the targets of the anonymous volumes that have data. Plain are those among them without a database.
	Anonymous []string `json:"anonymous,omitempty"`
	Plain     []string `json:"plain,omitempty"`
	// InContainer are the databases outside its mounts.
	InContainer []volumes.ContainerData `json:"in_container,omitempty"`
	// Stale are the targets at which the container does not see what the host has at the source now.
	Stale []string `json:"stale,omitempty"`
}

// Propose is a Survey of this host for its own operator. It shows what volumes.task_binds would allow if containers had
// mounted the data.
func (n Node) Propose(ctx context.Context, data []workload.Data, images map[string]string) (Result, error) {
	cfg := n.Host.Config
	cfg.Volumes.TaskBinds = true
	n.Host = n.Host.WithConfig(cfg)
	w := &worker{Node: n, Request: Request{Op: Survey, Images: images}, proposes: true}
	for _, d := range data {
		w.Mounts = append(w.Mounts, Mount{Part: volumes.Part{Data: d}})
	}
	err := w.survey(ctx)
	return w.result, err
}

// DataOf returns the volumes and the paths that a container has mounted, apart from the host's system paths.
func DataOf(c engine.Container) (all []workload.Data) {
	for _, m := range c.Mounts {
		if m.Volume != "" {
			all = append(all, workload.Data{Kind: workload.Volume, Source: m.Volume})
		} else if m.Path != "" && !workload.IsHostPath(m.Path) && !workload.ReadsHostLogs(m.Path, !m.Writable) {
			all = append(all, workload.Data{Kind: workload.Bind, Source: m.Path})
		}
	}
	return all
}

func (w *worker) survey(ctx context.Context) error {
	containers, err := w.Engine.Containers(ctx)
	if err != nil {
		return err
	}
	names, err := w.namesForSlots(ctx)
	if err != nil {
		return err
	}
	w.result.Machine = w.identifyMachine(ctx)
	w.noteBlocked(ctx, containers) // the waits for several mounts then overlap
	for _, m := range w.Mounts {
		for _, d := range w.slotsOf(ctx, m, names) {
			m.Data = d
			s, err := w.findSource(ctx, m, containers)
			f := Found{
				Data: d, Failure: newFailure(err), OnHost: s.onHost,
				Share: s.share.name, Shared: s.share.identity, Server: s.share.server, Export: s.share.export, Declared: s.share.isDeclared,
			}
			if err == nil {
				has, _ := hasData(s.path, s.own...) // the copy reports an error
				f.Path = s.path
				f.File = s.isFile
				f.Empty = !has
				f.search(s.own, w.ExcludeFiles)
				f.summarize()
			}
			w.result.Found = append(w.result.Found, f)
		}
	}
	if containers, err = w.Engine.Containers(ctx); err != nil { // the search may have taken long
		return err
	}
	return errors.Join(w.describeContainers(ctx, containers), w.findImages(ctx, containers))
}

func (w *worker) describeContainers(ctx context.Context, containers []engine.Container) (err error) {
	layers := make(chan map[string][]volumes.ContainerData, 1)
	go func() { layers <- w.searchLayers(ctx, containers) }() // it then overlaps the wait for blocked mounts
	w.noteBlocked(ctx, containers)
	inContainers := <-layers
	for _, c := range containers {
		if c.ServiceID == "" {
			w.result.Outside = append(w.result.Outside, Container{c.Name, w.lastingData(ctx, c)})
			continue
		}
		task, taskErr := w.describeTask(ctx, c)
		task.InContainer = inContainers[c.ID]
		w.result.Tasks = append(w.result.Tasks, task)
		err = errors.Join(err, taskErr)
	}
	return err
}

// lastingData is DataOf without the cache of a builder, the data of a short-lived container, and the anonymous volumes
// that have no database.
func (w *worker) lastingData(ctx context.Context, c engine.Container) []workload.Data {
	c.Mounts = slices.DeleteFunc(slices.Clone(c.Mounts), func(m engine.ContainerMount) bool {
		return m.Target == "/var/lib/buildkit" || (IsAnonymous(m.Volume) && !hasDatabase(m.Path))
	})
	data := DataOf(c)
	if len(data) == 0 {
		return nil
	}
	if state, err := w.Engine.ContainerState(ctx, c.ID); err == nil && state.ShortLived {
		return nil
	}
	return data
}

// namesForSlots lists the volumes only if slotsOf needs them.
func (w *worker) namesForSlots(ctx context.Context) ([]string, error) {
	for _, m := range w.Mounts {
		if m.Kind != workload.Bind && strings.Contains(m.Source, workload.AnySlot) {
			return volumeNames(ctx, w.Engine.VolumeNames)
		}
	}
	return nil, nil
}

// slotsOf returns the data of a mount with its slots expanded, or as it is if its share cannot show them.
func (w *worker) slotsOf(ctx context.Context, m Mount, volumeNames []string) []workload.Data {
	if m.Kind == workload.Bind && w.needed.add(ctx, m.Source) != nil {
		return []workload.Data{m.Data}
	}
	all := expandSlots(m.Data, volumeNames)
	if len(all) == 0 && m.Shared && m.Kind == workload.Bind { // a bare mount point has no slots either
		if _, err := w.locate(ctx, m); errors.Is(err, ErrNotMounted) {
			return []workload.Data{m.Data}
		}
	}
	return all
}

// expandSlots replaces workload.AnySlot by each number for which the data exists.
func expandSlots(d workload.Data, names []string) (all []workload.Data) {
	if !strings.Contains(d.Source, workload.AnySlot) {
		return []workload.Data{d}
	}
	if d.Kind == workload.Bind {
		names, _ = filepath.Glob(strings.ReplaceAll(d.Source, workload.AnySlot, "*")) // an invalid pattern matches nothing
	}
	for _, name := range names {
		if one := (workload.Data{Kind: d.Kind, Source: name}); d.Matches(one) {
			all = append(all, one)
		}
	}
	return all
}

// IsAnonymous reports whether Docker has chosen the name of a volume.
var IsAnonymous = regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString

func (w *worker) describeTask(ctx context.Context, c engine.Container) (Task, error) {
	task := Task{ServiceID: c.ServiceID}
	hasBind := false
	for _, m := range c.Mounts {
		hasBind = hasBind || m.Volume == ""
		if !IsAnonymous(m.Volume) {
			continue
		}
		v, err := w.Engine.Volume(ctx, m.Volume)
		if err != nil {
			return task, err
		}
		if v == nil {
			continue
		}
		if has, err := hasData(v.Mountpoint); has || err != nil {
			task.Anonymous = append(task.Anonymous, m.Target)
			if !hasDatabase(v.Mountpoint) {
				task.Plain = append(task.Plain, m.Target)
			}
		}
	}
	if !hasBind {
		return task, nil
	}
	state, err := w.Engine.ContainerState(ctx, c.ID)
	for _, m := range c.Mounts {
		if m.Volume == "" && state.Root != "" && w.hasFound(m.Path) && isStale(ctx, state.Root, m) {
			task.Stale = append(task.Stale, m.Target)
		}
	}
	slices.Sort(task.Stale)
	return task, err
}

// hasFound reports whether the survey has a path without a failure. Any other one may block.
func (w *worker) hasFound(path string) bool {
	return slices.ContainsFunc(w.result.Found, func(f Found) bool { return filepath.Clean(f.Source) == filepath.Clean(path) && f.Err() == nil })
}

// isStale is true if a directory was replaced on the host, or a disk was mounted on it, after the
// container had started. It is false if it cannot tell, as for a target behind an absolute link.
func isStale(ctx context.Context, containerRoot string, m engine.ContainerMount) bool {
	ctx, cancel := context.WithTimeoutCause(ctx, mounts.Timeout, mounts.ErrBlocked)
	defer cancel()
	inside, err := await.OrAbandon(ctx, func(context.Context) (os.FileInfo, error) { return statInside(containerRoot, m.Target), nil })
	if err != nil { // the container still has a dead mount that the host has replaced
		return true
	}
	outside, err := os.Stat(m.Path)
	return inside != nil && err == nil && inside.IsDir() && !os.SameFile(inside, outside)
}
