package systemd_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// host is a Debian machine with a real systemd and a real docker.service, in
// a container of systemd-nspawn.
type host struct {
	pid        int // of its init, in the test's PID namespace
	transcript *labtest.Transcript
	dir        string // has its disks
	system     system
	nspawn     *exec.Cmd
	binds      []string // further mounts, as SOURCE:TARGET
}

// startHost boots a host with its own network namespace, cgroup and overlay, and removes them when the
// test ends.
func startHost(t *testing.T) *host {
	t.Helper()
	return startHostWith(t, defaultSystem())
}

func startHostWith(t *testing.T, s system) *host {
	t.Helper()
	h := newHostWith(t, s)
	h.boot(t)
	h.awaitDocker(t)
	return h
}

// newHost returns a host that is switched off.
func newHost(t *testing.T) *host {
	t.Helper()
	return newHostWith(t, defaultSystem())
}

func newHostWith(t *testing.T, s system) *host {
	t.Helper()
	tier.NeedRoot(t)
	tier.NeedCommands(t, "systemd-nspawn", "nsenter", "ip")
	labtest.AwaitProcessors(t)
	dir := require.TempDir(t)
	s.install(t, dir)
	return &host{transcript: labtest.NewTranscript(t), dir: dir, system: s}
}

func (h *host) boot(t *testing.T) {
	t.Helper()
	nspawn := bootCommand(t, h.dir)
	for _, bind := range h.binds {
		nspawn.Args = append(nspawn.Args, "--bind="+bind)
	}
	h.nspawn = nspawn
	t.Cleanup(func() { h.off(t, nspawn) })
	t.Cleanup(func() { h.showJournal(t) })
	require.NoError(t, nspawn.Start())
	require.Eventually(t, "systemd", func() error { return h.find(nspawn.Process.Pid) })
}

func (h *host) awaitDocker(t *testing.T) {
	t.Helper()
	require.Eventually(t, "D-Bus", func() error {
		_, err := os.Stat(h.path("/run/dbus/system_bus_socket"))
		return err
	})
	require.Eventually(t, "docker.service", func() error { return h.wantState("docker.service", "active") })
}

func bootCommand(t *testing.T, dir string) *exec.Cmd {
	t.Helper()
	cgroup, unified := hostCgroup(t)
	const boot = `echo $$ >"$1/cgroup.procs" && ip link set lo up && shift && exec "$@"`
	cmd := exec.Command("sh", "-c", boot, "sh", cgroup,
		"systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit", "--capability=all",
		"--system-call-filter=@keyring bpf", // runc needs both for a container
		"--console=pipe", "--directory="+filepath.Join(dir, "root"))
	for _, name := range []string{"docker", "containerd"} { // a container's overlay cannot write to the host's overlay
		disk := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(disk, 0o755))
		cmd.Args = append(cmd.Args, "--bind="+disk+":/var/lib/"+name)
	}
	cmd.Env = append(os.Environ(), "SYSTEMD_NSPAWN_API_VFS_WRITABLE=network", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY="+unified)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS}
	return cmd
}

// hostCgroup creates the parent cgroup of the container.
func hostCgroup(t *testing.T) (dir, unified string) {
	t.Helper()
	base, unified := "/sys/fs/cgroup/systemd", "0"
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(dir, "cgroup.controllers")); err == nil {
			base, unified = dir, "1"
		}
	}
	dir = filepath.Join(base, fmt.Sprint(tier.TempPrefix(), time.Now().UnixNano()))
	require.NoError(t, os.Mkdir(dir, 0o755))
	t.Cleanup(func() {
		removeCgroup(t, dir)
		// systemd-nspawn also creates this cgroup in systemd's hierarchy, if that is separate.
		removeCgroup(t, filepath.Join("/sys/fs/cgroup/systemd", filepath.Base(dir)))
	})
	return dir, unified
}

func removeCgroup(t *testing.T, dir string) {
	var dirs []string
	_ = filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, path)
		}
		return nil
	})
	for i := len(dirs) - 1; i >= 0; i-- {
		if err := syscall.Rmdir(dirs[i]); err != nil {
			t.Errorf("remove cgroup: %v", err)
		}
	}
}

// find takes the child of nspawn that is the first process of its pid
// namespace: while it starts, nspawn has other children.
func (h *host) find(nspawn int) error {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", nspawn, nspawn))
	if err != nil {
		return err
	}
	for _, field := range strings.Fields(string(data)) {
		status, err := os.ReadFile("/proc/" + field + "/status")
		if err == nil && regexp.MustCompile(`(?m)^NSpid:\t[0-9]+\t1$`).Match(status) {
			_, err = fmt.Sscan(field, &h.pid)
			return err
		}
	}
	return fmt.Errorf("no init among the children %q", data)
}

// off kills the host's init, and so every process in its PID namespace.
func (h *host) off(t *testing.T, nspawn *exec.Cmd) {
	if nspawn.Process == nil || nspawn.ProcessState != nil {
		return
	}
	if h.pid != 0 {
		_ = syscall.Kill(h.pid, syscall.SIGKILL)
		h.pid = 0
	} else {
		_ = nspawn.Process.Kill()
	}
	last := time.AfterFunc(tier.Timeout, func() { _ = nspawn.Process.Kill() })
	defer last.Stop()
	var exit *exec.ExitError
	if err := nspawn.Wait(); err != nil && !errors.As(err, &exit) {
		t.Errorf("wait for systemd-nspawn: %v", err)
	}
}

// removeDisks frees the space of a host that is switched off for good.
func (h *host) removeDisks(t *testing.T) {
	require.NoError(t, syscall.Unmount(filepath.Join(h.dir, "root"), syscall.MNT_DETACH))
	require.NoError(t, os.RemoveAll(h.dir))
}

// path translates a path on the host to a path that the test can open.
func (h *host) path(p string) string { return fmt.Sprintf("/proc/%d/root%s", h.pid, p) }

func (h *host) bus() string { return "unix:path=" + h.path("/run/dbus/system_bus_socket") }

func (h *host) dockerHost() string { return "unix://" + h.path("/run/docker.sock") }

func (h *host) run(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), tier.Timeout)
	defer cancel()
	cmd := h.command(ctx, args...)
	out, err := cmd.CombinedOutput()
	h.transcript.Ran("host", strings.Join(args, " "), cmd.ProcessState.ExitCode(), string(out))
	return string(bytes.TrimSpace(out)), err
}

func (h *host) command(ctx context.Context, args ...string) *exec.Cmd {
	enter := append(h.enterCommand(), args...)
	cmd := exec.CommandContext(ctx, enter[0], enter[1:]...)
	cmd.Env = []string{"HOME=/root", noMetadata, "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"} // inherit nothing from this machine
	return cmd
}

// enterCommand returns a command that runs its further arguments on the host.
func (h *host) enterCommand() []string {
	nsenter := []string{"nsenter", "-t", fmt.Sprint(h.pid), "-m", "-p", "-n", "-u", "-i"}
	if h.system != currentSystem {
		return nsenter
	}
	// Like a login, the command gets one of the host's cgroups. A drill needs that for its containers.
	// Until the host's systemd has created init.scope, the path may still lead to this machine's cgroups.
	const join = `cd "$0" && grep -qx "$1" init.scope/cgroup.procs && mkdir -p login && echo $$ >login/cgroup.procs && shift && exec "$@"`
	return slices.Concat([]string{"sh", "-c", join, h.path("/sys/fs/cgroup"), fmt.Sprint(h.pid)}, nsenter, []string{"-C"})
}

// showJournal logs the last journal lines of dockerd and the agent if the test has failed.
func (h *host) showJournal(t *testing.T) {
	if t.Failed() && h.pid != 0 {
		out, err := h.run("journalctl", "--no-pager", "-n", "80", "-u", "docker", "-u", "swarmdr*")
		t.Logf("the journal: %v\n%s", err, out)
	}
}

func (h *host) wantState(unit, want string) error {
	// is-active exits with code 3 for an inactive unit.
	if got, _ := h.run("systemctl", "is-active", unit); got != want {
		return fmt.Errorf("%s is %s, want %s", unit, got, want)
	}
	return nil
}

// addUnit installs a unit file and reloads systemd.
func (h *host) addUnit(t *testing.T, name, text string) {
	t.Helper()
	require.WriteFile(t, h.path("/etc/systemd/system/"+name), text)
	if out, err := h.run("systemctl", "daemon-reload"); err != nil {
		t.Fatalf("reload units: %v: %s", err, out)
	}
}
