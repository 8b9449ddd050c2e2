package systemd_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// system is the software of a host. Its value is the argument of testfixtures/systemd-host.sh.
type system string

const (
	// localSystem is this machine's Debian release with its own Docker, and overlay2.
	localSystem system = "local"
	// currentSystem is Debian testing with Docker 29, which uses the containerd image store by default.
	currentSystem system = "current"
)

// defaultSystem spares the quick tests the compilation of Docker 29.
func defaultSystem() system {
	if tier.Now() < tier.E2E {
		return localSystem
	}
	return currentSystem
}

// install makes the disks of a host in dir.
func (s system) install(t *testing.T, dir string) {
	t.Helper()
	layers := s.baseRoot(t)
	daemon := `{"bridge":"none","storage-driver":"overlay2"}`
	if s == currentSystem {
		layers = strings.TrimSuffix(labtest.Engine(t, "29"), "/usr/sbin/dockerd") + ":" + layers
		daemon = `{"bridge":"none"}`
	}
	root := overlay(t, layers, dir)
	require.WriteFile(t, filepath.Join(root, "etc/docker/daemon.json"), daemon)
	require.WriteFile(t, filepath.Join(root, "etc/systemd/system.conf.d/test.conf"), "[Manager]\nDefaultEnvironment="+noMetadata+"\n")
	saveProcessorTime(t, root)
}

// noMetadata keeps programs from requesting credentials from a cloud's metadata service.
const noMetadata = "AWS_EC2_METADATA_DISABLED=true"

// baseRoot is the cached root directory, made if need be.
func (s system) baseRoot(t *testing.T) string {
	t.Helper()
	tier.NeedCommands(t, "mmdebstrap")
	script := exec.Command("../../../../testfixtures/systemd-host.sh", string(s))
	script.Stderr = os.Stderr
	out, err := script.Output()
	if err != nil {
		tier.Missing(t, "a Debian mirror, for testfixtures/systemd-host.sh ("+err.Error()+")")
	}
	return strings.TrimSpace(string(out))
}

func overlay(t *testing.T, lower, dir string) string {
	t.Helper()
	for _, d := range []string{"upper", "work", "root"} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, d), 0o755))
	}
	root := filepath.Join(dir, "root")
	opts := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", lower, filepath.Join(dir, "upper"), filepath.Join(dir, "work"))
	if err := syscall.Mount("overlay", root, "overlay", 0, opts); err != nil {
		t.Fatalf("mount overlay: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(root, syscall.MNT_DETACH); err != nil && !os.IsNotExist(err) { // see removeDisks
			t.Errorf("unmount overlay: %v", err)
		}
	})
	return root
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

// TestCurrentSystem checks that the other tests run on what internal/dev/README.md says, and logs the versions.
func TestCurrentSystem(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := agentHost{startHost(t)}
	h.installRestic(t)
	h.follow(t, "systemctl --version | head -1", "restic version", "containerd --version", "runc --version", "ssh -V",
		"sudo --version 2>&1 | grep sudo-rs",
		"ufw status | grep inactive",
		"! systemctl is-active ssh cron docker-registry",
		"docker info --format '{{.DriverStatus}}' | grep io.containerd.snapshotter",
		"tar -C /usr/bin -c busybox | docker import - busybox",
		"docker run --rm --network none busybox /busybox true",
		"docker version --format '{{.Server.Version}}' | grep ^29")
}
