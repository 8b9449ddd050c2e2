package s3

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// probePrefix is the name prefix of a probe's objects.
const probePrefix = ".swarmdr-probe-"

// errMultipart marks the failure of a probe that could write an object in one piece.
var errMultipart = errors.New("upload in parts")

// probe detects the server's features by writing to it. It sends only valid values, so
// a refusal means that the header is unsupported.
func (s *Store) probe(ctx context.Context) (f features, err error) {
	prefix := s.root() + probePrefix + rand.Text()
	defer func() {
		if _, answered := s.clock.skew(); answered { // else nothing was written
			_ = s.removeAll(ctx, prefix, 0) // managers should not have this permission
		}
	}()
	if f.Single, err = s.probeMode(ctx, prefix+"-single", (*upload).putObject); err != nil {
		return f, plain(err)
	}
	if f.Multipart, err = s.probeMode(ctx, prefix+"-parts", (*upload).putAsOnePart); err != nil {
		return f, fmt.Errorf("%w: %w", errMultipart, plain(err))
	}
	f.Probed = time.Now()
	return f, nil
}

// probeMode drops headers until write stores an object that can be read back. A header
// counts as unsupported only if the write works without it.
func (s *Store) probeMode(ctx context.Context, prefix string, write func(*upload) error) (_ writeMode, err error) {
	for i, mode := range []writeMode{{}, {NoChecksum: true}, {Condition: rejected}, {Condition: rejected, NoChecksum: true}} {
		if !mode.NoChecksum && !s.checksums() {
			continue
		}
		key := fmt.Sprint(prefix, i)
		f := features{Single: mode, Multipart: mode}
		err = s.testUpload(ctx, key, f).writeAndRead(write)
		if maybeUnsupported(err) || status(err) == http.StatusPreconditionFailed || errors.Is(err, ErrChecksum) {
			continue
		}
		if err == nil && mode.Condition != rejected {
			mode.Condition, err = conditionOf(write(s.testUpload(ctx, key, f)))
		}
		return mode, err
	}
	return writeMode{}, err
}

// conditionOf interprets the response to a conditional write of a name that is taken.
func conditionOf(answer error) (condition, error) {
	code := status(answer)
	switch {
	case code == http.StatusPreconditionFailed:
		return enforced, nil
	case answer == nil, code/100 == 4, code == http.StatusNotImplemented:
		return ignored, nil // with a status other than 412, Put could not detect that a name is taken
	}
	return "", answer
}

// maybeUnsupported recognizes the responses of servers to an unsupported header. Google reports a
// wrong signature.
func maybeUnsupported(err error) bool {
	return status(err) == http.StatusNotImplemented || status(err) == http.StatusBadRequest || code(err) == "SignatureDoesNotMatch"
}

// testUpload returns an upload of one byte that will not be locked.
func (s *Store) testUpload(ctx context.Context, key string, f features) *upload {
	u := s.WithoutLocks().newUpload(ctx, key)
	u.features, u.buf, u.size = f, []byte("x"), 1
	return u
}

func (u *upload) writeAndRead(write func(*upload) error) error {
	err := write(u)
	if (status(err) == http.StatusPreconditionFailed || missing(err)) && u.checkOurs() == nil {
		err = nil // the first response was lost
	}
	if err == nil {
		_, err = u.storedSum()
	}
	return err
}

// putAsOnePart stores the buffer by a multipart upload. The last part may be small.
func (u *upload) putAsOnePart() error {
	if err := u.create(); err != nil {
		return err
	}
	defer u.release()
	err := u.sendPart()
	if err == nil {
		_, err = u.assemble()
	}
	if err != nil {
		_ = u.abort() // the first error takes precedence
	}
	return err
}

// DeniesDeletion reports whether the keys lack the permission to delete below a prefix. It deletes a name that does not
// exist, so it leaves at most a delete marker.
func (s *Store) DeniesDeletion(ctx context.Context, prefix string) bool {
	key := s.root() + prefix + probePrefix + rand.Text()
	return code(s.core.RemoveObject(ctx, s.o.Bucket, key, minio.RemoveObjectOptions{})) == "AccessDenied"
}

// removeAll removes the objects whose key begins with prefix, with their versions if it
// can, even if ctx is done. With a minAge it keeps younger ones.
func (s *Store) removeAll(ctx context.Context, prefix string, minAge time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	o := minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: true}
	_ = s.removeListed(ctx, o, minAge) // keys should not have this permission
	o.WithVersions = false
	return s.removeListed(ctx, o, minAge)
}

func (s *Store) removeListed(ctx context.Context, o minio.ListObjectsOptions, minAge time.Duration) (failed error) {
	for v := range s.core.ListObjectsIter(ctx, s.o.Bucket, o) {
		if v.Err != nil {
			return v.Err
		}
		// Never delete a snapshot, even if the server ignores the prefix.
		if !strings.HasPrefix(v.Key, o.Prefix) || (minAge > 0 && time.Since(v.LastModified) < minAge) {
			continue
		}
		if err := s.core.RemoveObject(ctx, s.o.Bucket, v.Key, minio.RemoveObjectOptions{VersionID: v.VersionID}); err != nil {
			failed = err
		}
	}
	return failed
}
