package restore

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// imageSpace is what the images need in a directory, in bytes. The bounds differ because images may share layers.
type imageSpace struct {
	dir         string
	least, most int64
}

// measureImages counts each image that the host lacks twice: Docker needs space for the archive and for its unpacked layers.
func (c *hostCheck) measureImages(ctx context.Context) (s imageSpace) {
	seen := map[string]bool{}
	for _, f := range c.restores {
		b := f.Backup
		if b.Method != workload.Save || b.Image == nil {
			continue
		}
		if c.dockerd.Error != "" {
			c.notef("the space for its images is not checked, because dockerd does not answer.")
			return s
		}
		id := cmp.Or(b.Image.Fingerprint, b.Image.Name)
		tag, _, _ := strings.Cut(b.Image.Name, "@")
		has := func(name string) bool {
			image, _ := c.client.Image(ctx, name) // ImageDir reports a dockerd that fails
			return image != nil
		}
		if !seen[id] && !has(b.Image.Name) && !has(tag) {
			seen[id] = true
			s.least = max(s.least, 2*b.Bytes)
			s.most += 2 * b.Bytes
		}
	}
	if s.most == 0 {
		return s
	}
	if !c.isNew() { // it may have the layers of an earlier version
		s.least /= 2
	}
	var err error
	if s.dir, err = c.client.ImageDir(ctx); err != nil {
		c.notef("the space for its images is not checked: %v.", err)
		return imageSpace{}
	}
	return s
}

// asMounts describes the images as data, so that they are added to the other data on their file system.
func (s imageSpace) asMounts(size int64) []node.Mount {
	if size == 0 {
		return nil
	}
	var m node.Mount
	m.Kind = workload.Bind
	m.Source = filepath.Join(s.dir, "restored-images")
	m.Size = size
	return []node.Mount{m}
}

// inspectWithImages returns only the obstacles that are certain, and warns if the images may not fit.
func (c *hostCheck) inspectWithImages(ctx context.Context) (node.Result, error) {
	images := c.measureImages(ctx)
	isFull := func(f node.Failure) bool { return errors.Is(f.Err(), node.ErrNoSpace) }
	result, err := c.inspect(images.asMounts(images.most)...)
	full, found := find.First(result.Obstacles, isFull)
	if !found || images.least == images.most {
		return result, err
	}
	least, err := c.inspect(images.asMounts(images.least)...)
	if _, isCertain := find.First(least.Obstacles, isFull); isCertain {
		return result, nil
	}
	c.warnings = append(c.warnings, "its images fit only if they share layers: "+full.Error+".")
	return least, err
}
