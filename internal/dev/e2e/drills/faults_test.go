package drills_test

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// testDrillMeddled pauses a drill and creates an image and a container in its dockerd. The container
// must not start, and the drill must not count as verified.
func testDrillMeddled(f *e2e.Fixture, node, engine string) {
	f.Helper()
	b := f.Begin(node, f.DrillArgs(engine)...)
	pid := b.Cmd.Process.Pid
	host := 0
	f.Soon("the host of the drill is there", func() bool { host = hostOfDrill(pid); return host != 0 })
	socket := fmt.Sprintf("/proc/%d/root/run/docker.sock", host)
	f.Soon("its engine listens", func() bool { return e2e.Exists(socket) })
	f.Check(b.Cmd.Process.Signal(syscall.SIGSTOP))
	err := startAnyhow(f, socket)
	f.Check(b.Cmd.Process.Signal(syscall.SIGCONT))
	out, stderr, code := b.End()
	if err == nil || !strings.Contains(err.Error(), "exec format error") {
		f.Errorf("a container was started on the host of a drill: %v, want that its program cannot be executed", err)
	}
	if code != 3 || !strings.Contains(stderr, "the drill's sandbox was not isolated: 0 routes out, 1 container") {
		f.Errorf("exit %d\n%s%s", code, out, stderr)
	}
	wantNoDrill(f, host)
}

// startAnyhow creates a container from a single-file image and starts it.
func startAnyhow(f *e2e.Fixture, socket string) error {
	c, err := client.New(client.WithHost("unix://" + socket))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	f.WaitFor("the engine of the drill answers", func() bool {
		_, err := c.Ping(ctx, client.PingOptions{NegotiateAPIVersion: true})
		return err == nil
	})
	archive := &bytes.Buffer{}
	w := tar.NewWriter(archive)
	if err := errors.Join(w.WriteHeader(&tar.Header{Name: "app", Mode: 0o755}), w.Close()); err != nil {
		return err
	}
	res, err := c.ImageImport(ctx, client.ImageImportSource{Source: archive, SourceName: "-"}, "meddle:1", client.ImageImportOptions{})
	if err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, res); err != nil {
		return err
	}
	made, err := c.ContainerCreate(ctx, client.ContainerCreateOptions{
		Config:     &container.Config{Image: "meddle:1", Cmd: []string{"/app"}},
		HostConfig: &container.HostConfig{NetworkMode: "none"},
	})
	if err != nil {
		return err
	}
	_, err = c.ContainerStart(ctx, made.ID, client.ContainerStartOptions{})
	return err
}
