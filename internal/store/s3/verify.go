package s3

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"hash"
	"io"
	"math"
	"strconv"
	"strings"
)

// ErrChecksum is returned by a reader of Get instead of io.EOF if the body does
// not have the SHA-256 that the server stores.
var ErrChecksum = errors.New("the object does not match its checksum")

// partKey is the metadata with the size of the first part in bytes.
const partKey = "Swarmdr-Part"

// verified compares a body with the checksum that the server stores. For an
// object in one piece that is its SHA-256. For one in N parts it is the SHA-256
// of the parts' SHA-256 sums, and "-N". Without the size of the parts it cannot
// be checked. If the sums differ, firstPartIs checks whether the size in the
// metadata is right.
//
// Garage omits "-N", so that only the ETag shows the parts. Such a sum may be of
// either kind, and both are accepted.
func verified(body io.ReadCloser, want, etag, partSize string, firstPartIs func(size int64) bool) io.ReadCloser {
	sum, parts, inParts := strings.Cut(want, "-")
	var whole hash.Hash
	if _, n, found := strings.Cut(etag, "-"); found && !inParts && partSize != "" {
		parts, inParts, whole = n, true, sha256.New()
	}
	size, err := strconv.Atoi(partSize)
	if parts == "1" {
		size = math.MaxInt
		err = nil
	}
	if inParts && (err != nil || size <= 0) {
		return body
	}
	v := &verifier{ReadCloser: body, want: sum, whole: whole, part: sha256.New(), firstPartIs: firstPartIs}
	if inParts {
		v.size, v.all = size, sha256.New()
	}
	return v
}

type verifier struct {
	io.ReadCloser
	want string    // base64
	part hash.Hash // of the current part, or of the whole object
	read int       // bytes of the current part
	n    int       // parts before it
	size int       // size of the first part; 0 for an object in one piece
	all  hash.Hash // of the sums of the parts

	whole       hash.Hash // of the object, if want may be of either kind
	firstPartIs func(size int64) bool
}

func (v *verifier) Read(p []byte) (int, error) {
	n, err := v.ReadCloser.Read(p)
	v.add(p[:n])
	if v.whole != nil {
		v.whole.Write(p[:n])
	}
	if err == io.EOF {
		return n, v.end()
	}
	return n, err
}

func (v *verifier) add(p []byte) {
	for v.size > 0 && v.read+len(p) >= sizeOfPart(v.n+1, v.size) {
		remaining := sizeOfPart(v.n+1, v.size) - v.read
		v.part.Write(p[:remaining])
		v.next()
		p = p[remaining:]
	}
	v.part.Write(p)
	v.read += len(p)
}

func (v *verifier) next() {
	v.all.Write(v.part.Sum(nil))
	v.part.Reset()
	v.read = 0
	v.n = v.n + 1
}

func (v *verifier) end() error {
	if v.whole != nil && base64.StdEncoding.EncodeToString(v.whole.Sum(nil)) == v.want {
		return io.EOF
	}
	got := v.part.Sum(nil)
	if v.size > 0 {
		if v.read > 0 {
			v.next()
		}
		got = v.all.Sum(nil)
	}
	same := base64.StdEncoding.EncodeToString(got) == v.want
	inParts := v.size > 0 && v.size < math.MaxInt
	if same || (inParts && !v.firstPartIs(int64(v.size))) {
		return io.EOF
	}
	return ErrChecksum
}
