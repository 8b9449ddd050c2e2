// Package sandbox configures instances of dockerd and containerd that run beside the machine's own
// without affecting them. Labs and drills start such instances.
package sandbox

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// Engine is a dockerd and its containerd, with all their files and sockets below Dir.
type Engine struct {
	Dir string
	// Version is the version that dockerd reports, such as "20.10.24+dfsg1".
	Version string
	// Driver is a classic storage driver. If it is empty, each container gets a full copy of its image.
	Driver string
}

func (e Engine) path(name string) string { return filepath.Join(e.Dir, name) }

// DataRoot returns dockerd's data root, which contains the swarm directory.
func (e Engine) DataRoot() string { return e.path("data") }

// Host returns the docker host URL.
func (e Engine) Host() string { return "unix://" + e.path("docker.sock") }

// PIDFile returns the path of dockerd's pid file.
func (e Engine) PIDFile() string { return e.path("docker.pid") }

// Exists reports whether WriteConfigs has written to Dir.
func (e Engine) Exists() bool {
	_, daemonErr := os.Stat(e.path("daemon.json"))
	_, containerdErr := os.Stat(e.path("containerd.toml"))
	return daemonErr == nil && containerdErr == nil
}

// ContainerdSocket returns the path of containerd's socket.
func (e Engine) ContainerdSocket() string { return e.path("containerd.sock") }

// containerdConfig disables the plugins that listen, or keep files, at fixed places of the machine
// (CRI; NRI and the /opt plugin since containerd 1.7). The format is version 2, which containerd 1.4
// to 2.x read.
//
// An idle containerd wakes up at an interval equal to the duration of a garbage collection divided by
// pause_threshold. With its files in memory, the default gives an interval of milliseconds.
const containerdConfig = `version = 2
root = %q
state = %q
disabled_plugins = [
  "io.containerd.grpc.v1.cri",
  "io.containerd.cri.v1.images",
  "io.containerd.cri.v1.runtime",
  "io.containerd.nri.v1.nri",
  "io.containerd.internal.v1.opt",
]
[grpc]
  address = %q
[plugins."io.containerd.gc.v1.scheduler"]
  pause_threshold = 0.0001
`

// WriteConfigs writes the configuration files of both daemons.
func (e Engine) WriteConfigs() error {
	ctrd := fmt.Sprintf(containerdConfig, e.path("containerd/root"), e.path("containerd/state"), e.ContainerdSocket())
	return errors.Join(
		os.WriteFile(e.path("containerd.toml"), []byte(ctrd), 0o600),
		os.WriteFile(e.path("daemon.json"), []byte(e.daemonJSON()), 0o600),
	)
}

// daemonJSON makes Docker Engine before 23.0 keep its trust key outside of /etc/docker. Later versions
// reject that option (moby 20.10, daemon/config).
func (e Engine) daemonJSON() string {
	if major(e.Version) >= 23 {
		return "{}\n"
	}
	return fmt.Sprintf("{%q: %q}\n", "deprecated-key-path", e.path("key.json"))
}

// ContainerdArgs returns the arguments for containerd. Start it first: otherwise
// dockerd uses the machine's containerd.
func (e Engine) ContainerdArgs() []string { return []string{"--config", e.path("containerd.toml")} }

// DockerdArgs returns the arguments for dockerd. It must not change the firewall, which all instances
// share, and creates no default bridge. The cgroup driver is cgroupfs, so that it needs no systemd.
func (e Engine) DockerdArgs() []string {
	args := []string{
		"--config-file", e.path("daemon.json"),
		"--exec-root", e.path("exec"),
		"--pidfile", e.PIDFile(),
		"--host", e.Host(),
		"--containerd", e.ContainerdSocket(),
		"--exec-opt", "native.cgroupdriver=cgroupfs",
		"--bridge", "none",
		"--iptables=false",
	}
	_, err := os.Stat(filepath.Join(e.DataRoot(), "image", "vfs"))
	switch {
	case major(e.Version) < 29 || err == nil:
		args = append(args, "--storage-driver", cmp.Or(e.Driver, "vfs"))
	case e.Driver != "":
		args = append(args, "--feature", "containerd-snapshotter=false", "--storage-driver", e.Driver)
	default: // a new installation uses containerd's image store; native is its vfs
		args = append(args, "--feature", "containerd-snapshotter=true", "--storage-driver", "native")
	}
	if !e.configuresDataRoot() {
		args = append(args, "--data-root", e.DataRoot())
	}
	if major(e.Version) >= 20 {
		args = append(args, "--ip6tables=false")
	}
	return args
}

// configuresDataRoot reports whether somebody has set data-root in daemon.json. dockerd refuses
// an option that is also on its command line.
func (e Engine) configuresDataRoot() bool {
	var file struct {
		DataRoot string `json:"data-root"`
	}
	data, _ := textfile.Read(e.path("daemon.json"))
	return json.Unmarshal(data, &file) == nil && file.DataRoot != ""
}
