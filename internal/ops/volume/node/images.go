package node

import (
	"context"
	"io"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// findImages prefers the image of a running task, because its name may have moved to another image since.
func (w *worker) findImages(ctx context.Context, containers []engine.Container) error {
	for serviceID, name := range w.Images {
		found := volumes.FoundImage{ServiceID: serviceID}
		for _, c := range containers {
			if c.ServiceID == serviceID && c.ImageID != "" {
				name, found.InUse = c.ImageID, true
			}
		}
		image, err := w.Engine.Image(ctx, name)
		if err != nil {
			return err
		}
		if image != nil {
			found.ID, found.Fingerprint, found.Size, found.Repositories = image.ID, image.Fingerprint, image.Size, image.Repositories
			w.result.Images = append(w.result.Images, found)
		}
	}
	return nil
}

func (b *backup) saveImage(ctx context.Context, r *repository, c *volumes.Contents) error {
	b.reportProgress(r.Repository, "saving the image")
	s, err := r.BackupStream(ctx, "swarmdr", func(ctx context.Context, to io.Writer) error { return b.Engine.SaveImage(ctx, b.Image, to) })
	c.Dump, c.Bytes, c.DumpBytes, c.DumpComplete = s.ID, s.Bytes, s.Bytes, err == nil
	return err
}

// loadImage never replaces an image that has the name.
func (w *worker) loadImage(ctx context.Context) error {
	tag, _, _ := strings.Cut(w.Image, "@")
	for _, name := range []string{w.Image, tag} {
		if image, err := w.Engine.Image(ctx, name); image != nil || err != nil {
			w.result.Untouched = true
			return err
		}
	}
	r, err := w.source(ctx)
	if err != nil {
		return err
	}
	w.reportProgress(r, "loading image "+tag)
	var id string
	err = w.readDump(ctx, r, func(ctx context.Context, in io.Reader) (err error) {
		id, err = w.Engine.LoadImage(ctx, in)
		return err
	})
	if err != nil || strings.HasPrefix(tag, "sha256:") {
		return err
	}
	return w.Engine.TagImage(ctx, id, tag)
}
