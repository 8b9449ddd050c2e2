package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func (w *worker) findImages(ctx context.Context, containers []engine.Container) error {
	for serviceID, name := range w.Images {
		found, err := w.findImage(ctx, serviceID, name, containers)
		if err != nil {
			return err
		}
		w.result.Images = append(w.result.Images, found...)
	}
	return nil
}

// findImage prefers the image of a running task, because its name may have moved to one that was never deployed. If
// Docker no longer has that image, the one with the name follows it.
func (w *worker) findImage(ctx context.Context, serviceID, name string, containers []engine.Container) (all []volumes.FoundImage, err error) {
	named, err := w.Engine.Image(ctx, name)
	if err != nil {
		return nil, err
	}
	describe := func(image *engine.Image, inUse bool) volumes.FoundImage {
		return volumes.FoundImage{
			ServiceID: serviceID, ID: image.ID, Fingerprint: image.Fingerprint, Platform: image.Platform,
			Size: image.Size, Repositories: image.Repositories, HasHealthCheck: image.HasHealthCheck, InUse: inUse,
		}
	}
	var runningID string
	for _, c := range containers {
		if c.ServiceID != serviceID || c.ImageID == "" {
			continue
		}
		if named != nil && c.ImageID == named.ID {
			return append(all, describe(named, true)), nil
		}
		state, err := w.Engine.ContainerState(ctx, c.ID)
		if err != nil {
			return nil, err
		}
		if state.Image == name && runningID == "" { // during an update, a task may still have the previous spec
			runningID = c.ImageID
		}
	}
	if runningID != "" {
		running, err := w.Engine.Image(ctx, runningID)
		if err != nil {
			return nil, err
		}
		if running != nil {
			return append(all, describe(running, true)), nil
		}
		all = append(all, describe(&engine.Image{ID: runningID}, true))
	}
	if named != nil {
		all = append(all, describe(named, false))
	}
	return all, nil
}

func (b *backup) saveImage(ctx context.Context, r *repository, c *volumes.Contents) error {
	b.reportProgress(r.Repository, "saving the image")
	var saveErr error
	s, err := r.BackupStream(ctx, "swarmdr", func(ctx context.Context, to io.Writer) error {
		saveErr = imagearchive.Pipe(
			func(archive io.Writer) error { return b.Engine.SaveImage(ctx, b.Image, archive) },
			func(archive io.Reader) error { return imagearchive.Copy(to, archive, b.Fingerprint) })
		return saveErr
	})
	if errors.Is(saveErr, imagearchive.ErrIncomplete) {
		return fmt.Errorf("%w. Docker can run the image, but cannot export it. Build it again, or pull it on a node that has none of its layers", saveErr)
	}
	c.Dump, c.Bytes, c.DumpBytes, c.DumpComplete = s.ID, s.Bytes, s.Bytes, err == nil
	return err
}

// loadImage never replaces an image that has the name, and gives no other name to any image.
func (rs *restorer) loadImage(ctx context.Context) error {
	tag, _, _ := strings.Cut(rs.Image, "@")
	for _, name := range []string{rs.Image, tag} {
		if image, err := rs.Engine.Image(ctx, name); image != nil || err != nil {
			rs.result.Untouched = true
			return err
		}
	}
	r, err := rs.source(ctx)
	if err != nil {
		return err
	}
	rs.reportProgress(r, stepLoading+"image "+tag)
	var id string
	err = rs.readDump(ctx, r, func(ctx context.Context, in io.Reader) error {
		return imagearchive.Pipe(
			func(archive io.Writer) error { return imagearchive.Copy(archive, in, rs.Fingerprint) },
			func(archive io.Reader) (err error) {
				id, err = rs.Engine.LoadImage(ctx, archive)
				return err
			})
	})
	if errors.Is(err, imagearchive.ErrIncomplete) {
		return remoteError{err.Error(), ErrUnreadable} // another store has its own archive
	}
	if err != nil {
		return err
	}
	// The containerd store chooses from the archive's index, which may have further images.
	loaded, err := rs.Engine.Image(ctx, id)
	if err != nil {
		return err
	}
	if loaded == nil || (rs.Fingerprint != "" && loaded.Fingerprint != rs.Fingerprint) {
		return errors.New("the archive has another image than its record describes")
	}
	if strings.HasPrefix(tag, "sha256:") {
		return nil
	}
	return rs.Engine.TagImage(ctx, id, tag)
}
