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
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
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
	nspawn     *exec.Cmd
}

// startHost boots a host with its own network namespace, cgroup and overlay, and removes them when the
// test ends.
func startHost(t *testing.T) *host {
	t.Helper()
	h := newHost(t)
	h.boot(t)
	h.awaitDocker(t)
	return h
}

// newHost returns a host that is switched off.
func newHost(t *testing.T) *host {
	t.Helper()
	tier.NeedRoot(t)
	tier.NeedCommands(t, "systemd-nspawn", "nsenter", "ip")
	labtest.AwaitProcessors(t)
	dir := require.TempDir(t)
	root := overlay(t, baseRoot(t), dir)
	require.WriteFile(t, filepath.Join(root, "etc/docker/daemon.json"), `{"bridge":"none","storage-driver":"overlay2"}`)
	saveProcessorTime(t, root)
	return &host{transcript: labtest.NewTranscript(t), dir: dir}
}

// saveProcessorTime makes dockerd and containerd collect garbage less often. See containerdConfig in package sandbox.
func saveProcessorTime(t *testing.T, root string) {
	t.Helper()
	config := filepath.Join(root, "etc/containerd/config.toml")
	debian, err := os.ReadFile(config)
	require.NoError(t, err)
	require.WriteFile(t, config, string(debian)+"\n[plugins.\"io.containerd.gc.v1.scheduler\"]\npause_threshold = 0.0001\n")
	for _, unit := range []string{"docker", "containerd"} {
		require.WriteFile(t, filepath.Join(root, "usr/lib/systemd/system", unit+".service.d/collections.conf"), "[Service]\nEnvironment="+e2e.FewerCollections+"\n")
	}
}

func (h *host) boot(t *testing.T) {
	t.Helper()
	nspawn := bootCommand(t, filepath.Join(h.dir, "root"), filepath.Join(h.dir, "docker"))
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

// baseRoot is the cached root directory, made if need be.
func baseRoot(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("mmdebstrap"); err != nil {
		tier.NeedCommands(t, "mmdebstrap")
	}
	script := exec.Command("../../../../testfixtures/systemd-host.sh")
	script.Stderr = os.Stderr
	out, err := script.Output()
	if err != nil {
		t.Fatalf("make root directory: %v", err)
	}
	return strings.TrimSpace(string(out))
}

func overlay(t *testing.T, lower, dir string) string {
	t.Helper()
	for _, d := range []string{"upper", "work", "root", "docker"} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, d), 0o755))
	}
	root := filepath.Join(dir, "root")
	opts := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", lower, filepath.Join(dir, "upper"), filepath.Join(dir, "work"))
	if err := syscall.Mount("overlay", root, "overlay", 0, opts); err != nil {
		t.Fatalf("mount overlay: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(root, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount overlay: %v", err)
		}
	})
	return root
}

func bootCommand(t *testing.T, root, dockerDir string) *exec.Cmd {
	t.Helper()
	cgroup, unified := hostCgroup(t)
	const boot = `echo $$ >"$1/cgroup.procs" && ip link set lo up && shift && exec "$@"`
	cmd := exec.Command("sh", "-c", boot, "sh", cgroup,
		"systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit", "--capability=all",
		"--system-call-filter=@keyring bpf", // runc needs both for a container
		"--bind="+dockerDir+":/var/lib/docker", "--console=pipe", "--directory="+root)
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
	dir = filepath.Join(base, fmt.Sprintf("swarmdr-engine-test-%d", time.Now().UnixNano()))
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

// path translates a path on the host to a path that the test can open.
func (h *host) path(p string) string { return fmt.Sprintf("/proc/%d/root%s", h.pid, p) }

func (h *host) bus() string { return "unix:path=" + h.path("/run/dbus/system_bus_socket") }

func (h *host) dockerHost() string { return "unix://" + h.path("/run/docker.sock") }

func (h *host) run(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), tier.Timeout)
	defer cancel()
	enter := append([]string{"-t", fmt.Sprint(h.pid), "-m", "-p", "-n", "-u", "-i"}, args...)
	cmd := exec.CommandContext(ctx, "nsenter", enter...)
	cmd.Env = []string{"HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"} // inherit nothing from this machine
	out, err := cmd.CombinedOutput()
	h.transcript.Ran("host", strings.Join(args, " "), cmd.ProcessState.ExitCode(), string(out))
	return string(bytes.TrimSpace(out)), err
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
