package volumes

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// A Digest identifies the files and symbolic links of a mount by their names and contents. It ignores directories, owners
// and times. It must not be stored or shown, because a short secret could be guessed from it.
type Digest map[string][]byte

// These limit the data that gets a Digest, so that neither a node nor a manager reads for long.
const (
	maxDigestFiles = 5000
	maxDigestBytes = 64 << 20
)

// MayHaveSameFiles reports whether only a Digest can tell two measurements apart, and they are small enough for one.
func (m Measurement) MayHaveSameFiles(other Measurement) bool {
	return m.Files == other.Files && m.Size == other.Size && m.Files <= maxDigestFiles && m.Size <= maxDigestBytes
}

// AddFile takes a name that is relative to the mount. A mounted file has the name ".".
func (d Digest) AddFile(name string, contents io.Reader) error {
	sum := sha256.New()
	_, err := io.Copy(sum, io.LimitReader(contents, maxDigestBytes))
	d[name] = sum.Sum(nil)
	return err
}

// AddLink is AddFile for a symbolic link.
func (d Digest) AddLink(name, target string) { d[name] = []byte("link to " + target) }

// Sum is equal for two digests of the same files.
func (d Digest) Sum() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", map[string][]byte(d)))) // fmt sorts the names
}

// ReadDigest returns Digest.Sum for the files of a part. It returns "" unless they are all in one restic snapshot.
func (p Part) ReadDigest(ctx context.Context, r *restic.Repository) (string, error) {
	if !p.HasFiles() || p.Dumped != "" || p.Paused != "" || p.ChangesSnapshot != "" {
		return "", nil
	}
	stream, sink := io.Pipe()
	defer stream.CloseWithError(io.ErrClosedPipe)
	go func() { sink.CloseWithError(r.Read(ctx, p.Snapshot, p.Path, sink)) }()

	d := Digest{}
	var err error
	if p.File {
		err = d.AddFile(".", stream)
	} else {
		err = d.addArchive(tar.NewReader(stream), p.Path)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, stream) // restic reports an error only at its end
	}
	return d.Sum(), err
}

// addArchive takes what restic writes for the directory top.
func (d Digest) addArchive(archive *tar.Reader, top string) error {
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(path.Join("/", h.Name), top+"/")
		switch h.Typeflag {
		case tar.TypeSymlink:
			d.AddLink(name, h.Linkname)
		case tar.TypeReg:
			if err := d.AddFile(name, archive); err != nil {
				return err
			}
		}
	}
}
