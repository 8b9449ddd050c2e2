package engine_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// dockerd is a real dockerd on this machine. It has no network of its own, because the tests need only
// its API.
type dockerd struct {
	dir    string
	socket string
}

// startDockerd starts a dockerd with additional listen addresses, waits for its API, and stops it when
// the test ends.
func startDockerd(t *testing.T, args ...string) *dockerd {
	t.Helper()
	labtest.Need(t)
	d := &dockerd{dir: require.TempDir(t)}
	d.socket = filepath.Join(d.dir, "docker.sock")
	require.WriteFile(t, filepath.Join(d.dir, "daemon.json"), d.config(t))
	cmd := exec.Command("dockerd", append([]string{
		"--config-file", filepath.Join(d.dir, "daemon.json"),
		"--data-root", filepath.Join(d.dir, "data"),
		"--exec-root", filepath.Join(d.dir, "exec"),
		"--pidfile", filepath.Join(d.dir, "pid"),
		"--host", "unix://" + d.socket,
		"--bridge=none", "--iptables=false", "--storage-driver=vfs",
	}, args...)...)
	log := d.openLog(t)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { d.stop(t, cmd) })
	c := connect(t, "unix://"+d.socket, engine.Options{})
	require.NoError(t, c.WaitAPI(longContext(t)))
	return d
}

// config is empty, except for a setting that keeps Docker Engine 20.10 from leaving a key file in
// /etc. Later versions neither write that file nor support the setting.
func (d *dockerd) config(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("dockerd", "--version").Output()
	require.NoError(t, err)
	if !strings.Contains(string(out), "version 20.10.") {
		return "{}"
	}
	return fmt.Sprintf(`{"deprecated-key-path":%q}`, filepath.Join(d.dir, "key.json"))
}

func (d *dockerd) openLog(t *testing.T) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(d.dir, "log"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// stop terminates dockerd and its containerd, which shares dockerd's process group unless it has
// created its own.
func (d *dockerd) stop(t *testing.T, cmd *exec.Cmd) {
	if t.Failed() {
		log, _ := os.ReadFile(filepath.Join(d.dir, "log"))
		t.Logf("log of dockerd:\n%s", log)
	}
	_ = cmd.Process.Signal(syscall.SIGTERM)
	kill := time.AfterFunc(tier.Timeout, func() { _ = cmd.Process.Kill() })
	defer kill.Stop()
	// The exit status does not matter.
	_ = cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
}
