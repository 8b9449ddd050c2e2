package engine

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// carrier is the name of the image and the container through which files reach the swarm
// directory. It is fixed, so that the next call removes what an interrupted one left.
const carrier = "swarmdr-node-certificate"

var _ recovery.CertificateWriter = Daemon{}

// WriteCertificates implements recovery.CertificateWriter. The API can write to a host only
// through a container. This one has an empty image and is never started.
//
// dockerd joins under the node ID of a valid certificate in its swarm directory, so the host keeps that ID.
func (d Daemon) WriteCertificates(ctx context.Context, files map[string][]byte) error {
	st, err := d.Status(ctx)
	if err != nil {
		return err
	}
	if st.State != recovery.StateInactive || st.DataRoot == "" {
		return fmt.Errorf("write node certificate: dockerd is %s, with the data root %q", st.State, st.DataRoot)
	}
	archive, err := certificateArchive(files)
	if err != nil {
		return err
	}
	c := d.Client
	c.removeCarrier(ctx)
	defer c.removeCarrier(context.WithoutCancel(ctx))
	return c.call(ctx, "write node certificate", callTimeout, func(ctx context.Context) error {
		if err := c.createCarrier(ctx, path.Join(st.DataRoot, "swarm")); err != nil {
			return err
		}
		return c.copyCertificates(ctx, archive)
	})
}

// copyCertificates leaves a directory even after an error. A file in its place would fail every join.
func (c *Client) copyCertificates(ctx context.Context, archive io.Reader) error {
	extract := func(ctx context.Context, archive io.Reader) error {
		_, err := c.api.CopyToContainer(ctx, carrier, client.CopyToContainerOptions{DestinationPath: "/swarm", Content: archive, AllowOverwriteDirWithFile: true})
		return err
	}
	err := extract(ctx, archive)
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
		defer cancel()
		var directory bytes.Buffer
		w := tar.NewWriter(&directory)
		if errors.Join(w.WriteHeader(directoryHeader(time.Now())), w.Close()) == nil {
			_ = extract(ctx, &directory) // it may fail in the same way, but only after it has created the directory
		}
	}
	return err
}

func directoryHeader(now time.Time) *tar.Header {
	return &tar.Header{Name: path.Dir(nodecert.CertFile) + "/", Typeflag: tar.TypeDir, Mode: 0o755, ModTime: now}
}

func (c *Client) createCarrier(ctx context.Context, swarmDir string) error {
	const emptyArchive = 1024 // zero bytes
	progress, err := c.api.ImageImport(ctx, client.ImageImportSource{Source: bytes.NewReader(make([]byte, emptyArchive)), SourceName: "-"}, carrier, client.ImageImportOptions{})
	if err != nil {
		return err
	}
	defer progress.Close()
	if _, err := io.Copy(io.Discard, progress); err != nil {
		return err
	}
	_, err = c.api.ContainerCreate(ctx, client.ContainerCreateOptions{
		Name: carrier, Config: &container.Config{Image: carrier, Cmd: []string{"/never-started"}},
		HostConfig: &container.HostConfig{
			NetworkMode: "none", UsernsMode: "host",
			Mounts: []mount.Mount{{Type: mount.TypeBind, Source: swarmDir, Target: "/swarm"}},
		},
	})
	return err
}

// removeCarrier ignores errors: usually there is nothing to remove, and leftovers hold no data.
func (c *Client) removeCarrier(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, _ = c.api.ContainerRemove(ctx, carrier, client.ContainerRemoveOptions{})
	_, _ = c.api.ImageRemove(ctx, carrier, client.ImageRemoveOptions{})
}

// certificateArchive returns a tar archive that replaces the directory of the certificates.
// The API cannot delete files, so the first entry overwrites that directory with a file.
func certificateArchive(files map[string][]byte) (io.Reader, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	dir := path.Dir(nodecert.CertFile)
	now := time.Now()
	err := errors.Join(
		w.WriteHeader(&tar.Header{Name: dir, Typeflag: tar.TypeReg, Mode: 0o600, ModTime: now}),
		w.WriteHeader(directoryHeader(now)))
	for _, name := range slices.Sorted(maps.Keys(files)) {
		headerErr := w.WriteHeader(&tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o600, Size: int64(len(files[name])), ModTime: now})
		_, writeErr := w.Write(files[name])
		err = errors.Join(err, headerErr, writeErr)
	}
	return &archive, errors.Join(err, w.Close())
}
