package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/image"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// CheckImage has dockerd ask the image's registry for its manifest. It pulls nothing. The credentials
// are in the form of the X-Registry-Auth header, and may be empty.
func (c *Client) CheckImage(ctx context.Context, image, credentials string) error {
	_, err := query(ctx, c, "inspect image", func(ctx context.Context, o client.DistributionInspectOptions) (client.DistributionInspectResult, error) {
		return c.api.DistributionInspect(ctx, image, o)
	}, client.DistributionInspectOptions{EncodedRegistryAuth: credentials})
	return err
}

// Image is an image on dockerd's host.
type Image struct {
	ID string
	// Fingerprint identifies the image in both of Docker's image stores. Platform is, for example, linux/amd64.
	Fingerprint, Platform string
	// Size is in bytes.
	Size int64
	// Repositories are those that the image is known to have been pulled from or pushed to.
	Repositories   []string
	HasHealthCheck bool
}

// Image returns the image with a reference or an ID, or nil if the host has no such image.
func (c *Client) Image(ctx context.Context, name string) (found *Image, err error) {
	err = c.call(ctx, "inspect image "+name, callTimeout, func(ctx context.Context) error {
		r, err := c.api.ImageInspect(ctx, name)
		if err == nil {
			found, err = describeImage(r.InspectResponse)
		} else if errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
	return found, err
}

func describeImage(r image.InspectResponse) (*Image, error) {
	config := imagearchive.Config{OS: r.Os, Architecture: r.Architecture, Variant: r.Variant, RootFS: imagearchive.RootFS{Layers: r.RootFS.Layers}}
	config.Created, _ = time.Parse(time.RFC3339Nano, r.Created) // reproducible builds have none
	settings, err := json.Marshal(r.Config)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(settings, &config.Settings); err != nil {
		return nil, err
	}
	found := &Image{ID: r.ID, Fingerprint: config.Fingerprint(), Platform: workload.Platform{OS: r.Os, Arch: r.Architecture}.Name(), Size: r.Size}
	test := config.Settings.Healthcheck.Test
	found.HasHealthCheck = len(test) > 0 && test[0] != "NONE"
	for _, pull := range cmp.Or(r.Identity, &image.Identity{}).Pull {
		found.Repositories = append(found.Repositories, pull.Repository)
	}
	// containerd's store gives each image a digest, even one that was built here. That digest is its ID.
	for _, named := range r.RepoDigests {
		if repository, digest, _ := strings.Cut(named, "@"); digest != r.ID && r.Descriptor == nil {
			found.Repositories = append(found.Repositories, repository)
		}
	}
	return found, nil
}

// transferTimeout applies to a whole image.
const transferTimeout = 12 * time.Hour

// SaveImage writes the image with an ID as `docker save` does, without any name. The archive may be incomplete.
func (c *Client) SaveImage(ctx context.Context, id string, to io.Writer) error {
	return c.call(ctx, "save image "+id, transferTimeout, func(ctx context.Context) error {
		archive, err := c.api.ImageSave(ctx, []string{id})
		if err != nil {
			return err
		}
		defer archive.Close()
		_, err = io.Copy(to, archive)
		return err
	})
}

// LoadImage loads what imagearchive.Copy has written, and returns the ID that the image has here.
func (c *Client) LoadImage(ctx context.Context, from io.Reader) (id string, err error) {
	err = c.call(ctx, "load image", transferTimeout, func(ctx context.Context) error {
		out, err := c.api.ImageLoad(ctx, from, client.ImageLoadWithQuiet(true))
		if err != nil {
			return err
		}
		defer out.Close()
		for messages := json.NewDecoder(out); messages.More(); {
			var m struct {
				Stream      string
				ErrorDetail struct{ Message string }
			}
			if err := messages.Decode(&m); err != nil {
				return err
			}
			if m.ErrorDetail.Message != "" {
				return errors.New(m.ErrorDetail.Message)
			}
			if strings.HasPrefix(m.Stream, "Error unpacking image") { // the containerd store reports it as ordinary output
				return errors.New(strings.TrimSpace(m.Stream))
			}
			if loaded, ok := strings.CutPrefix(m.Stream, "Loaded image ID: "); ok {
				id = strings.TrimSpace(loaded)
			}
		}
		if id == "" {
			return errors.New("the archive has no image without a name")
		}
		return nil
	})
	return id, err
}

// PullImage pulls an image. See CheckImage for the form of the credentials.
func (c *Client) PullImage(ctx context.Context, name, credentials string) error {
	return c.call(ctx, "pull image "+name, transferTimeout, func(ctx context.Context) error {
		progress, err := c.api.ImagePull(ctx, name, client.ImagePullOptions{RegistryAuth: credentials})
		if err != nil {
			return err
		}
		defer progress.Close()
		return progress.Wait(ctx)
	})
}

// TagImage gives an image a name, which must have no digest.
func (c *Client) TagImage(ctx context.Context, id, name string) error {
	_, err := query(ctx, c, "tag image "+name, c.api.ImageTag, client.ImageTagOptions{Source: id, Target: name})
	return err
}
