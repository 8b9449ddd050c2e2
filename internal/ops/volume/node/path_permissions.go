package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// taskBindsDir has a file for each path that a backup has allowed because a container had mounted it. So the path stays
// allowed while its service is stopped.
const taskBindsDir = "volume-binds/"

func (l location) isLinked() bool { return l.named != l.path }

// marker returns the name of the file that records the path as allowed. It covers one name of one path, so that it
// does not allow a link that is created later.
func (l location) marker() string {
	if l.isLinked() {
		return taskBindsDir + digest(l.named+"\x00"+l.path)
	}
	return taskBindsDir + digest(l.path)
}

// checkAllowed applies the section volumes of the configuration to a path of the host.
func (w *worker) checkAllowed(ctx context.Context, m Mount, l location) error {
	if !l.onHost {
		return nil
	}
	containers, err := w.Engine.Containers(ctx)
	if err != nil {
		return err
	}
	isListed := false
	table := mounts.Read()
	for _, dir := range w.Host.Config.Volumes.BindPaths {
		if resolved, err := resolveOther(table, dir); err != nil || !volumes.IsWithin(l.path, resolved) {
			continue
		}
		if !w.mayBeRedirected(dir, containers) {
			return nil
		}
		isListed = isListed || volumes.IsWithin(l.named, filepath.Clean(dir))
	}
	if !isListed {
		if err := w.checkTaskBind(ctx, m, l.path); err != nil {
			return explainLink(l, err)
		}
	}
	marker := statePath(w.Host, l.marker())
	if pathExists(marker) {
		return nil
	}
	isNamed, isMounted, err := w.findMount(ctx, m.Data, l, containers)
	switch {
	case err != nil:
		return err
	case w.proposes && !isNamed:
		return nil
	case !isMounted && !w.isChosen(m, l, containers):
		return explainLink(l, ErrNotAllowed)
	case w.Op != Backup:
		return nil
	}
	return errors.Join(durable.MkdirAll(filepath.Dir(marker)), durable.WriteFile(marker, []byte(l.path), 0o600))
}

// explainLink replaces ErrNotAllowed, whose usual remedy would allow the target of the link without naming it.
func explainLink(l location, err error) error {
	if !l.isLinked() || !errors.Is(err, ErrNotAllowed) {
		return err
	}
	return fmt.Errorf("a symbolic link leads it to %s, and %w. Check who has made the link. If it is right, run `swarmdr setup --bind-path %s` there",
		l.path, ErrLinkNotAllowed, sanitize.ShellWord(l.path))
}

// findMount reports whether a container has asked for the data, and whether one has what is at its path now. These
// differ if a symbolic link was made after the container had started.
func (w *worker) findMount(ctx context.Context, d workload.Data, l location, containers []engine.Container) (isNamed, isMounted bool, err error) {
	for _, c := range containers {
		for _, m := range c.Mounts {
			if m.Volume != d.Source && m.Path != filepath.Clean(d.Source) {
				continue
			}
			isNamed = true
			if workload.ReadsHostLogs(l.path, !m.Writable) {
				continue
			}
			if !l.isLinked() {
				return true, true, nil
			}
			if isMounted, err = w.hasMounted(ctx, c, m, l.path); isMounted || err != nil {
				return true, isMounted, err
			}
		}
	}
	return isNamed, false, nil
}

// mayBeRedirected reports whether an entry of volumes.bind_paths leads through a symbolic link that a container may have
// made. The link is then in a directory that one has mounted now, or that is allowed for one.
func (w *worker) mayBeRedirected(entry string, containers []engine.Container) bool {
	links := linksOn(entry)
	if len(links) == 0 {
		return false
	}
	reachable := slices.Clone(w.Host.Config.Volumes.BindPaths)
	for _, marker := range w.stateFiles(taskBindsDir + "*") {
		path, _ := os.ReadFile(statePath(w.Host, marker)) // an empty path is skipped
		reachable = append(reachable, string(path))
	}
	for _, c := range containers {
		for _, m := range c.Mounts {
			if m.Writable && (m.Volume != "" || !workload.IsSystemPath(m.Path)) {
				reachable = append(reachable, m.Path)
			}
		}
	}
	table := mounts.Read()
	return slices.ContainsFunc(reachable, func(dir string) bool {
		dir, err := resolveOther(table, dir)
		return err == nil && containsAny(dir, links)
	})
}

// checkTaskBind refuses the paths that only the operator can allow.
func (w *worker) checkTaskBind(ctx context.Context, m Mount, path string) error {
	if !w.Host.Config.Volumes.TaskBinds {
		return ErrNotAllowed
	}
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
	case !m.ChosenShare && workload.IsSharedFileSystem(mountAt(path).kind):
		return fmt.Errorf("it is on a shared file system, and %w", ErrNotAllowed)
	}
	return nil
}

// isChosen reports whether the policy allows a path that no container on this host needs to have mounted. A container
// on any node may have made a symbolic link on a share.
func (w *worker) isChosen(m Mount, l location, containers []engine.Container) bool {
	return m.ChosenShare && l.isOnShare() && !slices.ContainsFunc(linksOn(l.named), isOnMountedShare) && !w.mayBeRedirected(l.named, containers)
}

func mayHaveReflinks(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && slices.Contains([]uint32{unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC}, uint32(st.Type))
}
