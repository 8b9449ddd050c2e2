package s3

import (
	"context"
	"io"

	"github.com/minio/minio-go/v7"
)

// Raw reaches the objects of a store as restic does: with one request for each operation, and without conditions, locks
// and server-side encryption. So it needs no other permissions. A refusal is an *Error. It is safe for concurrent use.
type Raw struct{ s *Store }

// Raw shares the connections, the credentials and the bandwidth limits of the store.
func (s *Store) Raw() Raw {
	raw := s.WithoutLocks()
	raw.sse = nil
	return Raw{raw}
}

// Size returns the number of bytes in an object.
func (r Raw) Size(ctx context.Context, name string) (int64, error) {
	key, err := r.s.key(name)
	if err != nil {
		return 0, err
	}
	info, err := r.s.stat(ctx, key)
	return info.Size, plain(err)
}

// Get opens an object, or the part that a value of the header Range selects. size is in bytes, or -1 if it is unknown.
func (r Raw) Get(ctx context.Context, name, byteRange string) (body io.ReadCloser, size int64, err error) {
	key, err := r.s.key(name)
	if err != nil {
		return nil, 0, err
	}
	var o minio.GetObjectOptions
	if byteRange != "" {
		o.Set("Range", byteRange)
	}
	body, info, _, err := r.s.core.GetObject(ctx, r.s.o.Bucket, key, o)
	return body, info.Size, plain(r.s.confirmRefusal(ctx, key, err))
}

// Put creates or replaces an object. The server compares it with its MD5.
func (r Raw) Put(ctx context.Context, name string, data []byte) error {
	key, err := r.s.key(name)
	if err != nil {
		return err
	}
	u := r.s.newUpload(ctx, key)
	u.features.Single = writeMode{Condition: rejected, NoChecksum: true}
	u.buf = data
	return plain(u.putObject())
}

// Delete removes an object. In a versioned bucket it creates a delete marker, even for a locked object.
func (r Raw) Delete(ctx context.Context, name string) error {
	key, err := r.s.key(name)
	if err != nil {
		return err
	}
	return plain(r.s.core.RemoveObject(ctx, r.s.o.Bucket, key, minio.RemoveObjectOptions{}))
}
