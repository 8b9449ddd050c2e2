package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
)

// engine returns the node's sandbox.Engine. All its files are in the node's directory.
func (n *Node) engine() sandbox.Engine {
	return sandbox.Engine{Dir: n.Dir(), Version: n.EngineVersion}
}

// cgroupParent returns a path in every cgroup hierarchy, different for each
// node.
func (n *Node) cgroupParent() string { return n.lab.cgroupPrefix() + n.Name }

// dockerdArgs sets a cgroup parent, so that Down can remove the cgroups below
// it.
func (n *Node) dockerdArgs() []string {
	return append(n.engine().DockerdArgs(), "--cgroup-parent", n.cgroupParent())
}

// launch starts containerd and dockerd and returns the latter without waiting
// for its API. Each node needs its own containerd: otherwise dockerd would use
// the machine's if /run/containerd/containerd.sock exists, and all nodes would
// share it. dockerd waits for its containerd.
func (n *Node) launch() (process, error) {
	if _, err := sandbox.Executable(n.Dockerd); err != nil {
		return process{}, err
	}
	containerd, err := sandbox.Containerd(n.Dockerd)
	if err != nil {
		return process{}, err
	}
	// Docker 29 waits for a socket that is missing, but exits if it refuses connections.
	if err := errors.Join(os.RemoveAll(n.engine().PIDFile()), os.RemoveAll(n.engine().ContainerdSocket())); err != nil {
		return process{}, fmt.Errorf("remove stale files: %v", err)
	}
	if _, err := n.spawn("containerd.log", containerd, n.engine().ContainerdArgs()...); err != nil {
		return process{}, err
	}
	return n.spawn("dockerd.log", n.Dockerd, n.dockerdArgs()...)
}

// spawn starts a program on the node in its own session, so that it outlives this process. While this
// process runs, it reaps the child.
func (n *Node) spawn(logName, path string, args ...string) (process, error) {
	log, err := os.OpenFile(n.path(logName), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	if err != nil {
		return process{}, fmt.Errorf("open log: %v", err)
	}
	defer log.Close()
	cmd := exec.Command(path, args...)
	cmd.Dir = "/"
	cmd.Env = n.daemonEnv()
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := n.inNamespaces(cmd.Start); err != nil {
		return process{}, fmt.Errorf("start %s of %s: %w", path, n.Name, err)
	}
	started, _ := process{pid: cmd.Process.Pid}.readStat()
	go func() { _ = cmd.Wait() }()
	return started, nil
}

func (n *Node) daemonEnv() []string {
	return append([]string{
		"PATH=" + sandbox.Path(n.Dockerd),
		"HOME=/root",
		markLab + "=" + n.lab.dir,
		markNode + "=" + n.Name,
	}, n.lab.state.DaemonEnv...)
}
