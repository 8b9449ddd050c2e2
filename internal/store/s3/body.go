package s3

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// readTries limits how often in a row a broken body is requested again without
// receiving another byte.
const readTries = 4

// body reads a whole object. If the connection breaks, it continues from there.
type body struct {
	s            *Store
	ctx          context.Context
	key, etag    string
	r            io.ReadCloser
	offset, size int64 // bytes
	failures     int   // since the last byte
}

func (b *body) Read(p []byte) (int, error) {
	n, err := b.r.Read(p)
	b.offset += int64(n)
	if n > 0 {
		b.failures = 0
	}
	if err == nil || errors.Is(err, io.EOF) {
		return n, err
	}
	return n, b.reopen(err)
}

// reopen requests the rest of the same object.
func (b *body) reopen(broken error) error {
	if err := b.ctx.Err(); err != nil {
		return err
	}
	if b.offset >= b.size {
		return io.EOF
	}
	b.failures++
	if b.failures > readTries {
		return plain(broken)
	}
	b.r.Close()
	if err := await.Sleep(b.ctx, time.Duration(b.failures)*100*time.Millisecond); err != nil {
		return err
	}
	o := minio.GetObjectOptions{}
	if err := o.SetMatchETag(b.etag); err != nil {
		return err
	}
	if b.offset > 0 {
		if err := o.SetRange(b.offset, b.size-1); err != nil {
			return err
		}
	}
	r, _, header, err := b.s.core.GetObject(b.ctx, b.s.o.Bucket, b.key, o)
	if err != nil {
		return plain(err)
	}
	b.r = r
	if b.offset > 0 && header.Get("Content-Range") == "" {
		return errors.Join(errors.New("the server does not support ranges"), plain(broken))
	}
	return nil
}

func (b *body) Close() error { return b.r.Close() }
