package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// Leave makes the nodes leave the swarm, so that they can serve as fresh hosts.
func (f *Fixture) Leave(names ...string) {
	f.Helper()
	for _, name := range names {
		_, err := f.Client(name).SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true})
		f.Check(err)
	}
}

// EngineSettings returns the path and the decoded contents of the node's docker-state.json.
func (f *Fixture) EngineSettings(node string) (path string, fields map[string]any) {
	f.Helper()
	path = filepath.Join(f.Node(node).SwarmDir(), "docker-state.json")
	f.Decode(f.Read(path), &fields)
	return path, fields
}

// SetListenAddr gives a stopped manager the setting of --listen-addr.
func (f *Fixture) SetListenAddr(node, addr string) {
	f.Helper()
	path, fields := f.EngineSettings(node)
	fields["ListenAddr"] = addr
	text, err := json.Marshal(fields)
	f.Check(err)
	f.Write(path, string(text))
}

// SetHostname works in a UTS namespace, and also takes names that hostname(1) refuses.
func SetHostname(namespace, name string) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/uts")
	if err != nil {
		return err
	}
	defer own.Close()
	other, err := os.Open(namespace)
	if err != nil {
		return err
	}
	defer other.Close()
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWUTS); err != nil {
		return err
	}
	return errors.Join(unix.Sethostname([]byte(name)), unix.Setns(int(own.Fd()), unix.CLONE_NEWUTS))
}

// ListenIn listens in another network namespace.
func ListenIn(namespace, addr string) (l net.Listener, err error) {
	err = lab.InNetwork(namespace, func() error {
		l, err = net.Listen("tcp4", addr)
		return err
	})
	return l, err
}

// Signal sends a signal to dockerd on these managers.
func (f *Fixture) Signal(s syscall.Signal, names ...string) {
	f.Helper()
	for _, name := range names {
		if pid := f.Node(name).PID(); pid > 0 {
			f.Check(syscall.Kill(pid, s))
		}
	}
}

// CutPort drops traffic from other hosts to a node's raft port. The agents' port stays open.
func (f *Fixture) CutPort(names ...string) {
	f.Helper()
	for _, name := range names {
		f.Filter(name, "-I", "INPUT", "-p", "tcp", "--dport", "2377", "!", "-i", "lo", "-j", "DROP")
	}
}

// Filter runs iptables with these arguments on a host.
func (f *Fixture) Filter(node string, args ...string) {
	f.Helper()
	out, err := f.Node(node).Command(f.Context(), "iptables", append([]string{"-w"}, args...)...).CombinedOutput()
	if err != nil {
		f.Fatalf("iptables on %s: %v\n%s", node, err, out)
	}
}

// HasLeader reports whether the manager can list secrets within three seconds, which needs a leader.
func (f *Fixture) HasLeader(name string) bool {
	ctx, cancel := context.WithTimeout(f.Context(), 3*time.Second)
	defer cancel()
	_, err := f.Client(name).SecretList(ctx, client.SecretListOptions{})
	return err == nil
}

// NewEngine makes a host use another dockerd binary, with the same data, from its next start.
func (f *Fixture) NewEngine(name, dockerd string) {
	f.Helper()
	path := filepath.Join(f.Lab.Dir(), "lab.json")
	data, err := os.ReadFile(path)
	f.Check(err)
	var state map[string]any
	f.Decode(string(data), &state)
	for _, node := range state["nodes"].([]any) {
		if n := node.(map[string]any); n["name"] == name {
			n["dockerd"], n["engine_version"] = dockerd, EngineName(dockerd)
		}
	}
	data, err = json.Marshal(state)
	f.Check(err)
	f.Check(os.WriteFile(path, data, 0o644))
	f.Check(os.WriteFile(filepath.Join(f.Node(name).Dir(), "daemon.json"), []byte("{}\n"), 0o644))
}

// Reinstall wipes a manager's disk and rejoins it without removing the old node first.
func (f *Fixture) Reinstall(node, leader string) {
	f.Helper()
	f.Renew(node)
	c, err := f.Client(leader).SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.Check(err)
	_, err = f.Client(node).SwarmJoin(f.Context(), client.SwarmJoinOptions{
		ListenAddr: "0.0.0.0:2377", AdvertiseAddr: f.Node(node).Address.String(),
		RemoteAddrs: []string{f.Node(leader).Address.String() + ":2377"}, JoinToken: c.Swarm.JoinTokens.Manager,
	})
	f.Check(err)
}

// SSHKeys makes keys, and an ssh that uses them: the one on PATH for Shell.
func (f *Fixture) SSHKeys() {
	f.Helper()
	for _, key := range []string{"host_key", "user_key"} {
		f.MustRun(exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(f.Dir, key)))
	}
	wrapper := fmt.Sprintf("#!/bin/sh\nexec /usr/bin/ssh -F none -i %[1]s/user_key -o BatchMode=yes -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=%[1]s/known \"$@\"\n", f.Dir)
	f.Check(os.WriteFile(filepath.Join(f.Dir, "ssh"), []byte(wrapper), 0o755))
}

// FastKeyExchange is a line for sshd_config. Debian's default exchange takes much processor time in tests with many logins.
const FastKeyExchange = "KexAlgorithms curve25519-sha256\n"

// StartSSHD accepts root logins on a host, where docker connects to the host's own dockerd. The given
// directories come first in PATH. It runs until stop is called or the test ends.
func (f *Fixture) StartSSHD(name string, programs ...string) (stop func()) {
	f.Helper()
	f.Check(os.MkdirAll("/run/sshd", 0o755))
	n := f.Node(name)
	conf := filepath.Join(f.Dir, name+".sshd")
	f.Write(conf, FastKeyExchange+fmt.Sprintf(
		"ListenAddress %s\nHostKey %s/host_key\nAuthorizedKeysFile %s/user_key.pub\nStrictModes no\nUsePAM yes\nPidFile none\n"+
			"PasswordAuthentication no\nKbdInteractiveAuthentication no\nPermitRootLogin yes\nSubsystem sftp internal-sftp\nSetEnv PATH=%s DOCKER_HOST=%s SWARMDR_CONFIG=%s\n",
		n.Address, f.Dir, f.Dir, strings.Join(append(programs, os.Getenv("PATH")), ":"), n.DockerHost(), n.ConfigFile()))
	cmd := n.Command(f.Context(), "/usr/sbin/sshd", "-D", "-e", "-f", conf)
	f.Check(cmd.Start())
	stop = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	f.Cleanup(stop)
	f.WaitFor("sshd listens on "+name, func() bool {
		return n.Command(f.Context(), "bash", "-c", fmt.Sprintf("exec 3<>/dev/tcp/%s/22", n.Address)).Run() == nil
	})
	return stop
}
