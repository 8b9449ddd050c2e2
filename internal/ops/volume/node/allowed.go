package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// taskBindsDir has a file for each path that a backup has allowed because of volumes.task_binds. So the path stays
// allowed while its service is stopped.
const taskBindsDir = "volume-binds/"

// checkAllowed applies the section volumes of the configuration to a path of the host.
func (w *worker) checkAllowed(ctx context.Context, m workload.Data, l location) error {
	isAbove := func(dir string) bool {
		dir, err := resolve(dir)
		return err == nil && volumes.IsWithin(l.path, dir)
	}
	if !l.onHost || slices.ContainsFunc(w.Host.Config.Volumes.BindPaths, isAbove) {
		return nil
	}
	if !w.Host.Config.Volumes.TaskBinds {
		return ErrNotAllowed
	}
	if err := w.checkTaskBind(ctx, l.path); err != nil {
		return err
	}
	marker := statePath(w.Host, taskBindsDir+digest(l.path))
	if pathExists(marker) || w.proposes {
		return nil
	}
	containers, err := w.Engine.Containers(ctx)
	mounts := func(c engine.Container) bool {
		return slices.ContainsFunc(c.Mounts, func(own engine.ContainerMount) bool {
			return own.Volume == m.Source || own.Path == filepath.Clean(m.Source)
		})
	}
	switch {
	case err != nil:
		return err
	case !slices.ContainsFunc(containers, mounts):
		return ErrNotAllowed
	case w.Op != Backup:
		return nil
	}
	return errors.Join(durable.MkdirAll(filepath.Dir(marker)), durable.WriteFile(marker, []byte(l.path), 0o600))
}

// checkTaskBind refuses the paths that only the operator can allow.
func (w *worker) checkTaskBind(ctx context.Context, path string) error {
	st, err := w.Engine.Status(ctx)
	if err != nil {
		return err
	}
	isSystem := slices.ContainsFunc([]string{st.DataRoot, st.DataRoot + "/swarm", w.Host.Config.StateDir, w.Host.Options().ConfigPath()}, func(own string) bool {
		own, err := resolve(own)
		return err == nil && volumes.IsWithin(own, path)
	})
	switch {
	case isSystem || workload.IsHostPath(path):
		return fmt.Errorf("it has files of the system, of Docker or of swarmdr, and %w", ErrNotAllowed)
	case sharedAs(path) != "":
		return fmt.Errorf("it is on a shared file system, and %w", ErrNotAllowed)
	}
	return nil
}

// sharedAs returns a text that is the same on all nodes for the same directory of a shared file system. It returns ""
// for a local one.
func sharedAs(path string) (name string) {
	table, _ := os.ReadFile("/proc/self/mounts") // without it, everything counts as local
	longest := ""
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		if dir := strings.ReplaceAll(fields[1], `\040`, " "); volumes.IsWithin(path, dir) && len(dir) >= len(longest) {
			longest, name = dir, ""
			if workload.IsSharedFileSystem(fields[2]) {
				name = digest(fields[0] + filepath.Join("/", path[len(dir):]))
			}
		}
	}
	return name
}

func mayHaveReflinks(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && slices.Contains([]uint32{unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC}, uint32(st.Type))
}
