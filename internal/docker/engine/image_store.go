package engine

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/moby/client"
)

// contentDirScript asks the containerd at the socket $1, whose root may come from a flag or from any file. A containerd
// that dockerd has started is below the data root $2.
const contentDirScript = `[ -n "$1" ] && ctr --address "$1" plugins ls --detailed id==content | sed -n 's/^[[:space:]]*root[[:space:]]*//p' | grep . ||
ls -d "$2/containerd/daemon/io.containerd.content.v1.content"`

// ImageDir returns the directory in which a local or ssh:// dockerd keeps images. With the containerd image store, that is
// the root of containerd, which does not follow the data root.
func (c *Client) ImageDir(ctx context.Context) (string, error) {
	r, err := query(ctx, c, "read dockerd status", c.api.Info, client.InfoOptions{})
	if err != nil || !slices.Contains(r.Info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"}) {
		return r.Info.DockerRootDir, err
	}
	var socket string
	if r.Info.Containerd != nil { // since Docker 27
		socket = r.Info.Containerd.Address
	}
	ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
	defer cancel()
	command := []string{"sh", "-c", strings.ReplaceAll(contentDirScript, "\n", " "), "sh", socket, r.Info.DockerRootDir}
	var out []byte
	if c.IsLocal() {
		out, err = exec.CommandContext(ctx, command[0], command[1:]...).Output()
	} else {
		out, _, err = remoteOutput(ctx, c.host, command...)
	}
	dir, _, _ := strings.Cut(string(out), "\n")
	if err != nil || !filepath.IsAbs(dir) {
		return "", errors.New("`ctr plugins ls --detailed` does not show the root of containerd")
	}
	return filepath.Dir(dir), nil
}
