package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// conflictTries limits how often a put is repeated if the server refuses it
// because of another put of the same name.
const conflictTries = 5

// tokenKey is the metadata by which a Put recognizes its own object.
const tokenKey = "Swarmdr-Put"

// Put implements snapshot.Store. It holds one part in memory, or two while the
// parts grow. If the connection fails, the uploaded parts stay for the next Put
// of that name, or until Clean removes them. If the server is full, Put removes
// them.
//
// After Ready, an object that fits into one part takes exactly one request if the
// server enforces If-None-Match, and two otherwise.
func (s *Store) Put(ctx context.Context, name string, fill func(io.Writer) error) error {
	key, err := s.key(name)
	if err != nil {
		return err
	}
	if snapshot.IsMarker(name) { // it must stay removable
		s = s.WithoutLocks()
	}
	u := s.newUpload(ctx, key)
	defer u.release()
	if d, err := delta.ParseName(name); err == nil && !d.Merged {
		u.avoidMinimums() // it is removed soon after its merge
	}
	err = fill(u)
	if err == nil {
		err = u.finish()
	}
	if u.err != nil {
		err = u.explain(err)
	}
	if err == nil {
		return nil
	}
	if u.err == nil || errors.Is(err, snapshot.ErrExist) || status(err) == http.StatusInsufficientStorage {
		err = errors.Join(err, u.abort())
	}
	return fmt.Errorf("put %s: %w", name, err)
}

// explain determines why a server closed the connection during an upload, because the response is
// often lost with the connection. Either an object of that name now exists, or a small upload gets the
// same response.
func (u *upload) explain(err error) error {
	closed := func(kind error) bool { return errors.Is(err, kind) }
	if !slices.ContainsFunc([]error{syscall.ECONNRESET, syscall.EPIPE, io.EOF, net.ErrClosed}, closed) {
		return err
	}
	ctx, cancel := context.WithTimeout(u.ctx, abortTimeout)
	defer cancel()
	asking := *u
	asking.ctx = ctx
	if errors.Is(asking.checkFree(), snapshot.ErrExist) {
		if taken := asking.checkOurs(); errors.Is(taken, snapshot.ErrExist) {
			return taken
		}
		return err // the object is ours, but later steps such as locking did not run
	}
	if refused := u.s.tryUpload(ctx); status(refused) != 0 {
		return plain(refused)
	}
	return err
}

// single uploads an object that fits into one part.
func (u *upload) single() error {
	if len(u.buf) < minBilledSize {
		u.avoidMinimums()
	}
	if u.features.Single.Condition != enforced {
		if err := u.checkFree(); err != nil {
			return err
		}
	}
	err := u.putObject()
	if u.adapt(err) {
		return u.single()
	}
	if status(err) == http.StatusPreconditionFailed {
		return u.checkOurs()
	}
	return err
}

// adapt reports whether to retry a refused request because the server's features differ
// from what the upload assumed. If so, it updates the upload.
func (u *upload) adapt(refusal error) bool {
	// 412 for an unused name means that the server rejects the header.
	suspect := maybeUnsupported(refusal) || (status(refusal) == http.StatusPreconditionFailed && u.checkFree() == nil)
	if !suspect || !u.s.changedFeatures(u.ctx, u.features) {
		return false
	}
	u.features = u.s.features()
	return true
}

func (u *upload) putObject() error {
	mode := u.features.Single
	sum := sha256.Sum256(u.buf)
	o := u.putOptions()
	mode.addChecksum(o.UserMetadata, sum[:])
	mode.addCondition(&o)
	for try := 1; ; try++ {
		_, err := u.s.core.PutObject(u.ctx, u.s.o.Bucket, u.key, bytes.NewReader(u.buf), int64(len(u.buf)), mode.md5(u.buf), hex.EncodeToString(sum[:]), o)
		if status(err) != http.StatusConflict || try == conflictTries {
			return err
		}
		if err := await.Sleep(u.ctx, time.Duration(try)*100*time.Millisecond); err != nil {
			return err
		}
	}
}

// minBilledSize is the minimum size in bytes that AWS bills in its storage classes for infrequent
// access.
const minBilledSize = 128 << 10

// avoidMinimums avoids the storage classes of AWS and Google that bill a minimum size or duration.
func (u *upload) avoidMinimums() {
	switch u.class {
	case "STANDARD_IA", "ONEZONE_IA", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE", "NEARLINE", "COLDLINE", "ARCHIVE":
		u.class = "STANDARD"
	}
}

func (u *upload) putOptions() minio.PutObjectOptions {
	s := u.s
	o := minio.PutObjectOptions{
		UserMetadata:         map[string]string{tokenKey: u.token},
		ServerSideEncryption: s.sse,
		StorageClass:         u.class,
		DisableContentSha256: true, // for chunks; the whole body is signed
	}
	if s.o.LockFor > 0 {
		o.Mode = lockModes[s.o.LockMode]
		o.RetainUntilDate = time.Now().Add(s.o.LockFor)
	}
	return o
}

// addChecksum makes the server compare the body with its SHA-256 and store that.
func (m writeMode) addChecksum(header map[string]string, sum []byte) {
	if !m.NoChecksum {
		header["X-Amz-Checksum-Sha256"] = base64.StdEncoding.EncodeToString(sum)
	}
}

func (m writeMode) addCondition(o *minio.PutObjectOptions) {
	if m.Condition != rejected {
		o.SetMatchETagExcept("*")
	}
}

func (s *Store) checksums() bool { return s.o.Checksum != "none" }

// md5 is for servers that accept no other checksum. Locked objects need one.
func (m writeMode) md5(data []byte) string {
	if !m.NoChecksum {
		return ""
	}
	sum := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// checkOurs returns nil if the object comes from this Put, whose response was lost, and ErrExist if
// somebody else took the name.
func (u *upload) checkOurs() error {
	ours, err := u.ours("")
	if err == nil && !ours {
		return errors.Join(snapshot.ErrExist, u.explainDeleted())
	}
	return err
}

var errDeletedName = errors.New("the object was deleted, and the server does not allow its name to be reused")

// explainDeleted explains a refusal for a name without an object: versitygw
// treats a delete marker as an object.
func (u *upload) explainDeleted() error {
	_, err := u.s.stat(u.ctx, u.key)
	if missing(err) {
		return errDeletedName
	}
	return nil
}

// ours reports whether the object comes from this Put. etag is from the response to our completion
// request, if there was one. The token identifies only the Put that began an upload, which another
// host may have resumed, so ambiguous cases are decided by content.
func (u *upload) ours(etag string) (bool, error) {
	info, err := u.s.stat(u.ctx, u.key)
	if missing(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	began := info.UserMetadata[tokenKey] == u.token
	switch {
	case info.Size != u.size, !began && !u.resumed:
		return false, nil
	case began && (len(u.parts) == 0 || etag != ""):
		return true, nil
	case etag != "" && info.ETag == etag:
		return true, nil
	}
	sum, err := u.storedSum()
	return err == nil && bytes.Equal(sum, u.all.Sum(nil)), err
}

// storedSum reads the object and hashes it like upload.all.
func (u *upload) storedSum() ([]byte, error) {
	r, err := u.s.open(u.ctx, u.key, minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	all := sha256.New()
	for n := 1; ; n++ {
		part := sha256.New()
		size, err := io.Copy(part, io.LimitReader(r, int64(u.s.partSize(n))))
		if size == 0 || err != nil {
			return all.Sum(nil), errors.Join(err, r.Close())
		}
		all.Write(part.Sum(nil))
	}
}
