package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"net/http"
	"strconv"

	"github.com/minio/minio-go/v7"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	minPartSize     = 5 << 20
	defaultPartSize = 8 << 20

	maxParts   = 10000 // of S3
	smallParts = 1000  // later parts have twice the size
	// smallObject is the size up to which the buffer grows with the data. Then it
	// gets space for a whole part.
	smallObject = 256 << 10
)

// upload is the writer of one Put. It always cuts parts at the same positions,
// so that another Put of the same bytes can reuse uploaded parts.
type upload struct {
	s        *Store
	ctx      context.Context
	key      string
	token    string
	class    string
	features features
	buf      []byte                   // the current part
	size     int64                    // bytes written
	all      hash.Hash                // SHA-256 of the parts' SHA-256 sums, see ours
	id       string                   // "" before the second part
	resumed  bool                     // an earlier Put started the upload
	stored   map[int]minio.ObjectPart // by an earlier Put
	parts    []minio.CompletePart
	err      error // from the server or ctx, not from fill; see plain
}

func (s *Store) newUpload(ctx context.Context, key string) *upload {
	return &upload{s: s, ctx: ctx, key: key, token: rand.Text(), class: s.o.StorageClass, features: s.features(), all: sha256.New()}
}

// Write uploads a part when it is full and there is more data.
func (u *upload) Write(p []byte) (int, error) {
	if u.err == nil {
		u.err = u.ctx.Err()
	}
	for n := 0; u.err == nil; {
		remaining := u.s.partSize(len(u.parts)+1) - len(u.buf)
		if n == len(p) {
			u.size += int64(n)
			return n, nil
		}
		if remaining == 0 {
			u.err = plain(u.flush())
			continue
		}
		take := min(remaining, len(p)-n)
		u.grow(take)
		u.buf = append(u.buf, p[n:n+take]...)
		n += take
	}
	return 0, u.err
}

// grow allocates a whole part when the object is no longer small. Letting append grow the buffer would
// take twice the memory. The first write is exempt, because it may be the only one.
func (u *upload) grow(n int) {
	size := u.s.partSize(len(u.parts) + 1)
	if len(u.buf) > 0 && len(u.buf)+n > smallObject && cap(u.buf) < size {
		u.buf = append(make([]byte, 0, size), u.buf...)
	}
}

// partSize returns the size of part n in bytes. n starts at 1.
func (s *Store) partSize(n int) int { return sizeOfPart(n, s.o.PartSize) }

func sizeOfPart(n, first int) int {
	if n > smallParts {
		return 2 * first
	}
	return first
}

// flush uploads the part in the buffer. If the server rejects a header of the first one,
// the upload starts again without it.
func (u *upload) flush() error {
	err := u.sendPart()
	if len(u.parts) > 0 || !u.adapt(err) {
		return err
	}
	if err := u.discard(nil); err != nil {
		return err
	}
	return u.sendPart()
}

// sendPart uploads the part in the buffer, unless the server already has it.
func (u *upload) sendPart() error {
	n := len(u.parts) + 1
	if n > maxParts {
		return fmt.Errorf("object is larger than %d bytes: it needs larger parts", u.size)
	}
	if u.id == "" {
		if err := u.begin(); err != nil {
			return err
		}
	}
	sum := sha256.Sum256(u.buf)
	part, ok := u.stored[n]
	if !ok || !u.same(part, sum) {
		var err error
		if part, err = u.put(n, sum); err != nil {
			return u.goneError(err)
		}
	}
	done := minio.CompletePart{PartNumber: n, ETag: part.ETag}
	if !u.features.Multipart.NoChecksum {
		done.ChecksumSHA256 = base64.StdEncoding.EncodeToString(sum[:])
	}
	u.all.Write(sum[:])
	u.parts = append(u.parts, done)
	u.buf = u.buf[:0]
	return nil
}

// goneError returns ErrExist if the upload is gone because another host resumed
// and completed it.
func (u *upload) goneError(err error) error {
	if missing(err) && errors.Is(u.checkFree(), snapshot.ErrExist) {
		return snapshot.ErrExist
	}
	return err
}

// same compares a stored part with the buffer: by the SHA-256 if the server
// stored one, otherwise by the ETag, which may be an MD5.
func (u *upload) same(part minio.ObjectPart, sum [sha256.Size]byte) bool {
	if part.Size != int64(len(u.buf)) {
		return false
	}
	if part.ChecksumSHA256 != "" {
		return part.ChecksumSHA256 == base64.StdEncoding.EncodeToString(sum[:])
	}
	etag := md5.Sum(u.buf)
	return part.ETag == hex.EncodeToString(etag[:])
}

func (u *upload) put(n int, sum [sha256.Size]byte) (minio.ObjectPart, error) {
	header := map[string]string{}
	u.features.Multipart.addChecksum(header, sum[:])
	o := minio.PutObjectPartOptions{
		Sha256Hex: hex.EncodeToString(sum[:]), Md5Base64: u.features.Multipart.md5(u.buf),
		DisableContentSha256: true, CustomHeader: http.Header{},
	}
	for k, v := range header {
		o.CustomHeader.Set(k, v)
	}
	return u.s.core.PutObjectPart(u.ctx, u.s.o.Bucket, u.key, u.id, n, bytes.NewReader(u.buf), int64(len(u.buf)), o)
}

// begin resumes an upload of an earlier Put or starts a new one. Only one Put of
// this store may do that at a time, because a new upload is not marked as used
// yet.
func (u *upload) begin() error {
	u.s.begin.Lock()
	defer u.s.begin.Unlock()
	if err := u.checkFree(); err != nil {
		return err
	}
	if err := u.resume(); err != nil || u.resumed {
		return err
	}
	return u.create()
}

func (u *upload) create() error {
	o := u.putOptions()
	o.UserMetadata[partKey] = strconv.Itoa(u.s.o.PartSize)
	if !u.features.Multipart.NoChecksum {
		o.UserMetadata["X-Amz-Checksum-Algorithm"] = "SHA256"
	}
	id, err := u.s.core.NewMultipartUpload(u.ctx, u.s.o.Bucket, u.key, o)
	if err != nil {
		return err
	}
	u.id = id
	u.s.active.Store(id, true)
	return nil
}

// checkFree returns ErrExist if the name is taken. It saves uploads that the
// server would refuse at the end, and replaces that refusal on servers without
// If-None-Match.
func (u *upload) checkFree() error {
	_, err := u.s.stat(u.ctx, u.key)
	if err == nil {
		return snapshot.ErrExist
	}
	if missing(err) {
		return nil
	}
	return err
}
