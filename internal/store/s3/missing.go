package s3

import (
	"context"
	"net/http"

	"github.com/minio/minio-go/v7"
)

// stat returns an error for which missing is true if there is no such object.
func (s *Store) stat(ctx context.Context, key string) (minio.ObjectInfo, error) {
	info, err := s.core.StatObject(ctx, s.o.Bucket, key, minio.StatObjectOptions{})
	return info, s.confirmRefusal(ctx, key, err)
}

// confirmRefusal turns a 403 into a 404 if a listing shows that the key does not exist. Ceph answers 403 for a
// missing key if the permission to list is limited to a prefix (ceph/ceph#68577).
func (s *Store) confirmRefusal(ctx context.Context, key string, err error) error {
	if status(err) != http.StatusForbidden || code(err) != minio.AccessDenied {
		return err
	}
	for info := range s.core.ListObjectsIter(ctx, s.o.Bucket, minio.ListObjectsOptions{Prefix: key, Recursive: true}) {
		if info.Err != nil || info.Key == key {
			return err
		}
	}
	if ctx.Err() != nil { // it ends the listing without an error
		return err
	}
	return &Error{Status: http.StatusNotFound, Code: minio.NoSuchKey, Message: "The object does not exist"}
}
