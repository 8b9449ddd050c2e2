package engine

import (
	"context"

	"github.com/moby/moby/client"
)

// CheckImage has dockerd ask the image's registry for its manifest. It pulls nothing. The credentials
// are in the form of the X-Registry-Auth header, and may be empty.
func (c *Client) CheckImage(ctx context.Context, image, credentials string) error {
	_, err := query(ctx, c, "inspect image", func(ctx context.Context, o client.DistributionInspectOptions) (client.DistributionInspectResult, error) {
		return c.api.DistributionInspect(ctx, image, o)
	}, client.DistributionInspectOptions{EncodedRegistryAuth: credentials})
	return err
}
