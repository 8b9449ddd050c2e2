package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	clearTimeout = time.Minute
	reapTimeout  = 2 * time.Second
)

// Down removes the lab: its processes, namespaces, mounts, cgroups and files, even if Up was
// interrupted. It kills everything at once, because the data need not survive. Down can be repeated:
// if it fails, lab.json remains. It does not remove other files in the lab's directory, nor the
// directories /run/docker and /run/containerd: another dockerd may be about to use them.
func (l *Lab) Down(ctx context.Context) error {
	if err := l.refuseInside(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, clearTimeout)
	defer cancel()
	if err := l.killAll(ctx); err != nil {
		return err
	}
	sockets := l.shimSockets()
	if err := unmountBelow(l.dir); err != nil {
		return err
	}
	// A cgroup stays busy briefly after its last process.
	err := await.Done(ctx, func() (bool, error) { return l.removeCgroups() == nil, nil })
	if err != nil {
		return errors.Join(err, l.removeCgroups())
	}
	return l.removeFiles(sockets)
}

// refuseInside prevents Down from killing its own process.
func (l *Lab) refuseInside() error {
	if slices.Contains(l.netNamespaces(), namespaceID("/proc/self/ns/net")) {
		return ErrInside
	}
	return nil
}

// killAll kills the lab's processes until none is found and all have exited. It starts with the
// processes that start others.
func (l *Lab) killAll(ctx context.Context) error {
	var killed, left []process
	err := await.Done(ctx, func() (bool, error) {
		found := l.processes()
		for _, comm := range []string{dockerdComm, containerdComm, ""} {
			signal(found, comm)
		}
		sandbox.Thaw(l.cgroupPrefix())
		killed = append(killed, found...)
		left = slices.DeleteFunc(slices.Clone(killed), func(p process) bool { return !p.alive() })
		return len(found) == 0 && len(left) == 0, nil
	})
	if err != nil {
		return fmt.Errorf("kill %s: %w", describe(left), err)
	}
	waitReaped(ctx, killed)
	return nil
}

// waitReaped waits briefly until the parents of exited processes have reaped
// them. Usually that is init. It does not wait for a parent that never reaps.
func waitReaped(ctx context.Context, ended []process) {
	ctx, cancel := context.WithTimeout(ctx, reapTimeout)
	defer cancel()
	_ = await.Done(ctx, func() (bool, error) {
		return !slices.ContainsFunc(ended, func(p process) bool { return !p.reaped() }), nil
	})
}

func signal(all []process, comm string) {
	for _, p := range all {
		if comm == "" || p.comm == comm {
			_ = syscall.Kill(p.pid, syscall.SIGKILL)
		}
	}
}

func describe(all []process) string {
	var names []string
	for _, p := range all {
		names = append(names, fmt.Sprintf("%s (pid %d)", p.comm, p.pid))
	}
	return strings.Join(names, ", ")
}

// shimSockets returns the sockets that killed shims leave in /run/containerd.
// containerd records each in the task's bundle: in "address" up to 1.x, in
// "bootstrap.json" since 2.0.
func (l *Lab) shimSockets() []string {
	socket := regexp.MustCompile(`unix://(/run/containerd/s/[0-9a-f]{64})`)
	pattern := filepath.Join(l.dir, "*/containerd/state/io.containerd.runtime.v2.task/*/*/[ab]*")
	files, err := filepath.Glob(pattern)
	if err != nil {
		return nil
	}
	var sockets []string
	for _, file := range files {
		data, err := os.ReadFile(file)
		if m := socket.FindSubmatch(data); err == nil && m != nil {
			sockets = append(sockets, string(m[1]))
		}
	}
	return sockets
}

// removeFiles removes lab.json last, so that Down can be repeated after an
// error.
func (l *Lab) removeFiles(sockets []string) error {
	paths := sockets
	if len(l.nodes) > 0 {
		paths = append(paths, l.UnlockKeyFile(), l.bridgePath())
	}
	for _, n := range l.nodes {
		paths = append(paths, n.Dir())
	}
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove %s: %w", path, err)
		}
	}
	if err := os.Remove(statePath(l.dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove lab: %w", err)
	}
	return removeDirs(l.dir, l.state.MadeDir)
}
