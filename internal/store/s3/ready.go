package s3

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/minio/minio-go/v7"
)

// Ready implements snapshot.Store: it lists the bucket, starts an upload, sends
// a part and aborts the upload. Only DetectFeatures, which it calls, creates
// objects: in some buckets even a deleted one leaves a version. Ready also
// removes unfinished uploads older than StaleAfter.
func (s *Store) Ready(ctx context.Context) error {
	if err := s.checkReachable(ctx); err != nil {
		return fmt.Errorf("list: %w", plain(err))
	}
	if err := s.checkWritable(ctx); err != nil {
		return fmt.Errorf("upload: %w", plain(err))
	}
	if s.o.LockFor > 0 {
		if err := s.canLock(ctx); err != nil {
			return fmt.Errorf("lock: %w", plain(err))
		}
	}
	_, err := s.Clean(ctx, StaleAfter)
	if refusedList(err) {
		return nil // without this permission, the bucket's lifecycle rule must remove them
	}
	return err
}

// checkReachable lists one name.
func (s *Store) checkReachable(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for info := range s.core.ListObjectsIter(ctx, s.o.Bucket, minio.ListObjectsOptions{Prefix: s.root(), Recursive: true, MaxKeys: 1}) {
		return info.Err
	}
	return ctx.Err()
}

func (s *Store) checkWritable(ctx context.Context) error {
	if err := s.DetectFeatures(ctx); err != nil {
		return err
	}
	assumed := s.features()
	err := s.tryUpload(ctx)
	if maybeUnsupported(err) && s.changedFeatures(ctx, assumed) {
		return s.tryUpload(ctx)
	}
	return err
}

// tryUpload always begins with the same name, so that it finds the upload of a process that was killed here. MinIO
// cannot list uploads by prefix.
func (s *Store) tryUpload(ctx context.Context) error {
	err := s.tryUploadAs(ctx, "ready")
	if missing(err) { // another process may have taken it for such an upload
		return s.tryUploadAs(ctx, "ready-"+rand.Text())
	}
	return err
}

func (s *Store) tryUploadAs(ctx context.Context, name string) error {
	u := s.testUpload(ctx, s.root()+name, s.features())
	if err := u.create(); err != nil {
		return err
	}
	defer u.release()
	_, err := u.put(1, sha256.Sum256(u.buf))
	if err == nil {
		u.abortOthers()
	}
	return errors.Join(plain(err), u.abort())
}
