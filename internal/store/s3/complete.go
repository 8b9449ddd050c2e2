package s3

import (
	"context"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// abortTimeout is the time for cleaning up after the context is done.
const abortTimeout = 10 * time.Second

// finish uploads the last part and creates the object.
func (u *upload) finish() error {
	if u.err == nil {
		u.err = u.ctx.Err()
	}
	switch {
	case u.err != nil:
	case u.id == "" && len(u.parts) == 0 && len(u.buf) <= u.s.partSize(1):
		u.err = plain(u.single())
	default:
		u.err = plain(u.complete())
	}
	return u.err
}

func (u *upload) complete() error {
	if err := u.flush(); err != nil {
		return err
	}
	if err := u.checkFree(); err != nil {
		return err
	}
	etag, err := u.assemble()
	if u.adapt(err) {
		etag, err = u.assemble()
	}
	switch status(err) {
	case http.StatusPreconditionFailed:
		return u.checkOurs()
	case http.StatusNotFound: // no such upload: a response was lost, or another client aborted it
		ours, again := u.ours("")
		if again != nil || ours {
			return again
		}
		return err
	}
	if err != nil {
		return err
	}
	ours, err := u.ours(etag)
	if err == nil && !ours {
		return snapshot.ErrExist
	}
	u.abortOthers()
	if err == nil && u.resumed && u.s.o.LockFor > 0 {
		return u.s.lock(u.ctx, u.key, time.Now().Add(u.s.o.LockFor))
	}
	return err
}

// abortOthers aborts uploads of the same name that a killed Put started, if their requests reached the
// server late. They can no longer be completed. Ready removes any remaining uploads after a day.
func (u *upload) abortOthers() {
	_ = u.s.uploads(u.ctx, u.key, func(m minio.ObjectMultipartInfo) error {
		if m.Key == u.key && m.UploadID != u.id {
			return u.s.core.AbortMultipartUpload(u.ctx, u.s.o.Bucket, m.Key, m.UploadID)
		}
		return nil
	})
}

// assemble creates the object from its parts if the name is free, and returns
// its ETag.
func (u *upload) assemble() (string, error) {
	o := minio.PutObjectOptions{}
	u.features.Multipart.addCondition(&o)
	info, err := u.s.core.CompleteMultipartUpload(u.ctx, u.s.o.Bucket, u.key, u.id, u.parts, o)
	return info.ETag, err
}

func (u *upload) abort() error {
	if u.id == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abortTimeout)
	defer cancel()
	err := u.s.core.AbortMultipartUpload(ctx, u.s.o.Bucket, u.key, u.id)
	if missing(err) {
		return nil
	}
	return plain(err)
}

func (u *upload) release() {
	if u.id != "" {
		u.s.active.Delete(u.id)
	}
}
