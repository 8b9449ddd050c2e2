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
)

// Found is a mount of a survey. Its Failure explains why it cannot be backed up.
type Found struct {
	workload.Data
	Failure
	// Path has no symbolic links.
	Path  string `json:"path,omitempty"`
	File  bool   `json:"file,omitempty"`
	Empty bool   `json:"empty,omitempty"`
	// Database names any database in the mount, and Servers are the directories of database servers.
	Database string   `json:"database,omitempty"`
	Servers  []Server `json:"servers,omitempty"`
}

// Task describes a running container of a service, where that differs from the service's spec.
type Task struct {
	ServiceID string `json:"service_id"`
	// Anonymous are the targets of the anonymous volumes that have data.
	Anonymous []string `json:"anonymous,omitempty"`
	// Stale are the targets at which the container does not see what the host has at the source now.
	Stale []string `json:"stale,omitempty"`
}

func (w *worker) survey(ctx context.Context) error {
	containers, err := w.Engine.Containers(ctx)
	if err != nil {
		return err
	}
	names, err := w.Engine.VolumeNames(ctx)
	if err != nil {
		return err
	}
	for _, m := range w.Mounts {
		for _, d := range expandSlots(m.Data, names) {
			s, err := w.findSource(ctx, d, containers)
			f := Found{Data: d, Failure: newFailure(err)}
			if err == nil {
				has, _ := hasData(s.path) // the copy reports an error
				f.Path, f.File, f.Empty = s.path, s.isFile, !has
				f.Database, f.Servers = findDatabases(s.path)
			}
			w.result.Found = append(w.result.Found, f)
		}
	}
	for _, c := range containers {
		if c.ServiceID != "" {
			task, taskErr := w.describeTask(ctx, c)
			w.result.Tasks, err = append(w.result.Tasks, task), errors.Join(err, taskErr)
		}
	}
	return err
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

var isAnonymous = regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString

func (w *worker) describeTask(ctx context.Context, c engine.Container) (Task, error) {
	task, hasBind := Task{ServiceID: c.ServiceID}, false
	for _, m := range c.Mounts {
		if hasBind = hasBind || m.Volume == ""; !isAnonymous(m.Volume) {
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
		}
	}
	if !hasBind {
		return task, nil
	}
	state, err := w.Engine.ContainerState(ctx, c.ID)
	for _, m := range c.Mounts {
		if state.Root != "" && m.Volume == "" && isStale(state.Root, m) {
			task.Stale = append(task.Stale, m.Target)
		}
	}
	slices.Sort(task.Stale)
	return task, err
}

// isStale is true if a directory was replaced on the host, or a disk was mounted on it, after the
// container had started. It is false if it cannot tell, as for a target behind an absolute link.
func isStale(containerRoot string, m engine.ContainerMount) bool {
	root, err := os.OpenRoot(containerRoot)
	if err != nil {
		return false
	}
	defer root.Close() //nolint:errcheck // it is only read
	inside, insideErr := root.Stat("." + m.Target)
	outside, outsideErr := os.Stat(m.Path)
	return insideErr == nil && outsideErr == nil && inside.IsDir() && !os.SameFile(inside, outside)
}
