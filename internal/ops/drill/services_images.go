package drill

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// loadImage sets the image's ID. Like a recovery, it prefers the backup.
func (r *rehearsal) loadImage(ctx context.Context, s *subject) (err error) {
	name := s.Service.Image
	switch {
	case r.images[name] != "":
	case s.Sample.Image != nil:
		r.images[name], err = r.imageFromBackup(ctx, s)
	default:
		r.images[name], err = r.imageFromHost(ctx, s)
	}
	s.imageID = r.images[name]
	return err
}

// reserveImage needs room for the archive too, which dockerd unpacks first.
func (r *rehearsal) reserveImage(s *subject, size int64) error {
	if left := r.files - s.Bytes; 2*size > left {
		return fmt.Errorf("its image needs %s, and %s of scratch space is left. Name a larger disk with --scratch", units.Size(2*size), units.Size(left))
	}
	r.files -= size
	return nil
}

func (r *rehearsal) imageFromBackup(ctx context.Context, s *subject) (id string, err error) {
	if err := r.reserveImage(s, s.Sample.Image.Bytes); err != nil {
		return "", err
	}
	name := fmt.Sprint("drill:", len(r.images)) // Docker cannot give an image a digest
	if err := r.trial.LoadImage(ctx, s.Name, s.Sample, name); err != nil {
		s.end(health.Failed, "the backup of its image cannot be loaded: %v", err)
		return "", err
	}
	image, err := r.client().Image(ctx, name)
	return cmp.Or(image, &engine.Image{}).ID, err
}

func (r *rehearsal) imageFromHost(ctx context.Context, s *subject) (id string, err error) {
	name := s.Service.Image
	docker, err := r.local.Engine()
	var image *engine.Image
	if err == nil {
		image, err = docker.Image(ctx, name)
	}
	if err == nil && image == nil && r.Pull {
		r.progress(s.Name + ": pulling " + name)
		credentials, _ := swarmdir.RegistryCredentials(r.state, s.ID) // the state was read before
		if err = docker.PullImage(ctx, name, credentials); err == nil {
			image, err = docker.Image(ctx, name)
		}
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("no backup has its image, and this host's Docker cannot supply it: %w", err)
	case image == nil:
		return "", fmt.Errorf("neither a backup nor this host's Docker has its image %s. Add --pull", name)
	}
	if err := r.reserveImage(s, image.Size); err != nil {
		return "", err
	}
	r.progress(s.Name + ": copying the image from this host's Docker")
	save := func(to io.Writer) error {
		return imagearchive.Pipe(
			func(archive io.Writer) error { return docker.SaveImage(ctx, image.ID, archive) },
			func(archive io.Reader) error { return imagearchive.Copy(to, archive, image.Fingerprint) })
	}
	err = imagearchive.Pipe(save, func(archive io.Reader) (err error) {
		id, err = r.client().LoadImage(ctx, archive)
		return err
	})
	return id, err
}
