package nodetest

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
)

// The ID of a fake image is any text, and defines the image. These words in it have an effect.
const (
	// ARM makes it an image for arm64.
	ARM = "+arm64"
	// Pulled means that it came from the repository of each name that it has.
	Pulled = "+pulled"
)

const layer = "the layer of each image"

// configOf differs only in a label between the images of one platform.
func configOf(id string) imagearchive.Config {
	c := imagearchive.Config{OS: "linux", Architecture: "amd64"}
	if strings.Contains(id, ARM) {
		c.Architecture = "arm64"
	}
	c.Settings.Labels = map[string]string{"id": id}
	c.RootFS.Layers = []string{fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(layer)))}
	return c
}

// Image takes a name or an ID.
func (n *Node) Image(_ context.Context, name string) (found *engine.Image, _ error) {
	n.edit(func() {
		id, ok := n.images[name]
		if !ok {
			return
		}
		c := configOf(id)
		found = &engine.Image{ID: id, Fingerprint: c.Fingerprint(), Platform: "linux/" + c.Architecture}
		for other, otherID := range n.images {
			if otherID == id && strings.Contains(id, Pulled) {
				found.Repositories = append(found.Repositories, other)
			}
		}
	})
	return found, nil
}

// Archive returns the files of `docker save` for an image with these names.
func Archive(id string, names ...string) map[string]string {
	config, _ := json.Marshal(configOf(id))
	manifest, _ := json.Marshal([]map[string]any{{"Config": "config.json", "Layers": []string{"layer.tar"}, "RepoTags": names}})
	return map[string]string{"config.json": string(config), "layer.tar": layer, "manifest.json": string(manifest)}
}

// WriteTar writes regular files.
func WriteTar(to io.Writer, files map[string]string) (failed error) {
	out := tar.NewWriter(to)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		failed = errors.Join(failed, out.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(files[name]))}))
		_, err := io.WriteString(out, files[name])
		failed = errors.Join(failed, err)
	}
	return errors.Join(failed, out.Close())
}

// ReadTar reverses WriteTar.
func ReadTar(from io.Reader) (map[string]string, error) {
	files := map[string]string{}
	in := tar.NewReader(from)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return files, err
		}
		content, err := io.ReadAll(in)
		if err != nil {
			return files, err
		}
		files[h.Name] = string(content)
	}
}

func (n *Node) SaveImage(_ context.Context, id string, to io.Writer) error {
	files := Archive(id)
	if n.LacksLayers {
		delete(files, "layer.tar")
	}
	return WriteTar(to, files)
}

// LoadImage applies the names in the archive, and accepts one without layers, as the containerd store does.
func (n *Node) LoadImage(ctx context.Context, from io.Reader) (id string, err error) {
	files, err := ReadTar(from)
	if err != nil {
		return "", err
	}
	var manifests []struct {
		Config   string
		RepoTags []string
	}
	if err := json.Unmarshal([]byte(files["manifest.json"]), &manifests); err != nil {
		return "", err
	}
	for _, m := range manifests {
		var c imagearchive.Config
		if err := json.Unmarshal([]byte(files[m.Config]), &c); err != nil {
			return "", err
		}
		id = c.Settings.Labels["id"]
		for _, name := range append(m.RepoTags, id) {
			_ = n.TagImage(ctx, id, name) // it cannot fail
		}
	}
	return id, nil
}

// TagImage also creates the image.
func (n *Node) TagImage(_ context.Context, id, name string) error {
	n.edit(func() {
		n.images[id] = id
		n.images[name] = id
	})
	return nil
}

// RemoveImage removes an image with all its names, even if a container runs it.
func (n *Node) RemoveImage(id string) {
	n.edit(func() { maps.DeleteFunc(n.images, func(_, other string) bool { return other == id }) })
}

// RunImage makes the containers of a service run the image that has this name now.
func (n *Node) RunImage(serviceID, name string) {
	n.edit(func() {
		for i, c := range n.containers {
			if c.ServiceID == serviceID {
				n.containers[i].ImageID = n.images[name]
				state := n.states[c.ID]
				state.Image = name
				n.states[c.ID] = state
			}
		}
	})
}
