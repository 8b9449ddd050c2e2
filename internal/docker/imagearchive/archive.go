// Package imagearchive checks the archives of `docker save`, and makes them safe to load.
//
// With the containerd image store, `docker save` leaves out what the store lacks, and still succeeds
// (moby/moby#49473). `docker load` applies each name in an archive, and so can replace any image.
package imagearchive

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// ErrIncomplete means that an archive lacks the configuration or a layer of the image.
var ErrIncomplete = errors.New("the image's archive is incomplete")

const (
	manifestFile = "manifest.json"
	indexFile    = "index.json"
	blobPrefix   = "blobs/sha256/"

	// These limit the bytes of JSON in memory: for one file, and for all.
	maxDocument  = 4 << 20
	maxDocuments = 64 << 20
	maxEntries   = 100_000
)

// file is a regular file of the archive that is read.
type file struct {
	// name is its name in the archive that is written.
	name   string
	digest string
	size   int64
	// document is the content, if it may be JSON.
	document []byte
}

type archive struct {
	out   *tar.Writer
	files map[string]*file
	links map[string]string
	// kept counts the bytes of all documents.
	kept int
}

// manifest is an entry of manifest.json, without the fields that name or change other images.
type manifest struct {
	Config string
	Layers []string
}

// descriptor refers to a blob. It has no annotations, because those name images.
type descriptor struct {
	MediaType string `json:"mediaType"`
	Digest    string `json:"digest"`
	Size      int64  `json:"size"`
}

// Copy writes an archive that has one complete image and no name. The image is the one with the fingerprint, or the
// first if that is empty. After an error, the output has no manifest, so Docker loads nothing from it.
func Copy(to io.Writer, from io.Reader, fingerprint string) error {
	a := &archive{out: tar.NewWriter(to), files: map[string]*file{}, links: map[string]string{}}
	if err := a.copyFiles(tar.NewReader(from)); err != nil {
		return fmt.Errorf("copy the image's archive: %w", err)
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // the writer may still fail after the end marker
		return err
	}
	config, layers, err := a.findImage(fingerprint)
	if err != nil {
		return err
	}
	// The index keeps the image's digest in the containerd store. Without it, that store reads the manifest.
	if root, found := a.findRoot(a.files[indexFile], config, layers, map[string]bool{}); found {
		index := map[string]any{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": []descriptor{root}}
		if err := errors.Join(a.write(indexFile, index), a.write("oci-layout", map[string]string{"imageLayoutVersion": "1.0.0"})); err != nil {
			return err
		}
	}
	m := manifest{Config: config.name, Layers: []string{}}
	for _, layer := range layers {
		m.Layers = append(m.Layers, layer.name)
	}
	if err := a.write(manifestFile, []manifest{m}); err != nil {
		return err
	}
	return a.out.Close()
}

// Pipe connects two steps. It returns the error of write if that has caused the error of read.
func Pipe(write func(io.Writer) error, read func(io.Reader) error) error {
	in, out := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := write(out)
		out.CloseWithError(err)
		written <- err
	}()
	readErr := read(in)
	if readErr == nil {
		_, _ = io.Copy(io.Discard, in) // dockerd need not read the padding of an archive
	}
	_ = in.Close() // closing a pipe cannot fail
	if err := <-written; err != nil && (readErr == nil || !errors.Is(err, io.ErrClosedPipe)) {
		return err
	}
	return readErr
}

func (a *archive) copyFiles(in *tar.Reader) error {
	for range maxEntries {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		name := path.Clean(h.Name)
		switch h.Typeflag {
		case tar.TypeSymlink: // before version 25, for a layer that occurs twice
			a.links[name] = path.Join(path.Dir(name), h.Linkname)
		case tar.TypeReg:
			if err := a.copyFile(name, h.Size, in); err != nil {
				return err
			}
		}
	}
	return errors.New("it has too many files")
}

// copyFile chooses the name itself, so that Docker finds no file of the input where it looks for names.
func (a *archive) copyFile(name string, size int64, in io.Reader) error {
	if a.files[name] != nil {
		return fmt.Errorf("it has the file %q twice", name)
	}
	f := &file{name: fmt.Sprint("files/", len(a.files)), size: size}
	hex, isBlob := strings.CutPrefix(name, blobPrefix)
	if isBlob {
		f.name = name
	}
	hash := sha256.New()
	writers := []io.Writer{hash}
	var content bytes.Buffer
	if size <= maxDocument {
		writers = append(writers, &content)
	}
	if !slices.Contains([]string{manifestFile, indexFile, "oci-layout", "repositories"}, name) {
		if err := a.out.WriteHeader(&tar.Header{Name: f.name, Mode: 0o644, Size: size}); err != nil {
			return err
		}
		writers = append(writers, a.out)
	}
	if _, err := io.Copy(io.MultiWriter(writers...), in); err != nil {
		return err
	}
	f.digest = fmt.Sprintf("sha256:%x", hash.Sum(nil))
	if isBlob && f.digest != "sha256:"+hex {
		return fmt.Errorf("the file %q does not match its digest", name)
	}
	if json.Valid(content.Bytes()) && a.kept < maxDocuments {
		f.document = content.Bytes()
		a.kept += content.Len()
	}
	a.files[name] = f
	return nil
}

// find returns nil if the archive lacks the file.
func (a *archive) find(name string) *file {
	name = path.Clean(name)
	if f := a.files[name]; f != nil {
		return f
	}
	return a.files[a.links[name]]
}

// decode reports whether the file exists and has this form.
func (f *file) decode(into any) bool { return f != nil && json.Unmarshal(f.document, into) == nil }

func (a *archive) findImage(fingerprint string) (config *file, layers []*file, err error) {
	var manifests []manifest
	if !a.find(manifestFile).decode(&manifests) {
		return nil, nil, fmt.Errorf("%w: it has no manifest", ErrIncomplete)
	}
	for _, m := range manifests {
		var c Config
		config = a.find(m.Config)
		if !config.decode(&c) || (fingerprint != "" && c.Fingerprint() != fingerprint) {
			continue
		}
		for _, name := range m.Layers {
			if layer := a.find(name); layer != nil {
				layers = append(layers, layer)
			}
		}
		if want := len(c.RootFS.Layers); len(layers) != want || len(m.Layers) != want {
			return nil, nil, fmt.Errorf("%w: it has %d of %d layers", ErrIncomplete, len(layers), want)
		}
		return config, layers, nil
	}
	return nil, nil, fmt.Errorf("%w: it lacks the configuration of this image", ErrIncomplete)
}

// findRoot returns the entry of an OCI index that leads to a manifest with these files.
func (a *archive) findRoot(index, config *file, layers []*file, visited map[string]bool) (descriptor, bool) {
	var parent struct{ Manifests []descriptor }
	if !index.decode(&parent) {
		return descriptor{}, false
	}
	refersTo := func(d descriptor, f *file) bool { return f != nil && d.Digest == f.digest && d.Size == f.size }
	for _, d := range parent.Manifests {
		var child struct {
			Config descriptor
			Layers []descriptor
		}
		f := a.files[blobPrefix+strings.TrimPrefix(d.Digest, "sha256:")]
		if visited[d.Digest] || !refersTo(d, f) || !f.decode(&child) {
			continue
		}
		visited[d.Digest] = true
		if refersTo(child.Config, config) && slices.EqualFunc(child.Layers, layers, refersTo) {
			return d, true
		}
		if _, found := a.findRoot(f, config, layers, visited); found {
			return d, true
		}
	}
	return descriptor{}, false
}

func (a *archive) write(name string, document any) error {
	text, err := json.Marshal(document)
	if err != nil {
		return err
	}
	if err := a.out.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(text))}); err != nil {
		return err
	}
	_, err = a.out.Write(text)
	return err
}
