package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// StaleAfter is the age at which Ready removes an unfinished upload.
const StaleAfter = 24 * time.Hour

// resume continues the newest unfinished upload of exactly this name, unless
// another Put of this store is using it. Without permission to list uploads it
// does nothing, and the upload starts again.
func (u *upload) resume() error {
	var newest minio.ObjectMultipartInfo
	err := u.s.uploads(u.ctx, u.key, func(m minio.ObjectMultipartInfo) error {
		if m.Key == u.key && !m.Initiated.Before(newest.Initiated) {
			newest = m
		}
		return nil
	})
	if refusedList(err) || (err == nil && newest.UploadID == "") {
		return nil
	}
	if err != nil {
		return err
	}
	if _, busy := u.s.active.LoadOrStore(newest.UploadID, true); busy {
		return nil
	}
	u.id = newest.UploadID
	u.stored, err = u.s.parts(u.ctx, u.key, u.id)
	if err == nil && u.stored[1].Size == int64(u.s.o.PartSize) {
		u.resumed = true
		return nil
	}
	return u.discard(err)
}

// discard aborts an upload that is useless: it has no first part, or one of a
// size that differs from the new object's metadata.
func (u *upload) discard(err error) error {
	if err == nil {
		err = u.abort()
	}
	u.release()
	u.id = ""
	u.stored = nil
	u.resumed = false
	if missing(err) {
		return nil
	}
	return err
}

func refusedList(err error) bool {
	switch status(err) {
	case http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return true
	}
	return false
}

// uploads calls each for the unfinished uploads whose key begins with prefix.
// MinIO lists only those with exactly this key.
func (s *Store) uploads(ctx context.Context, prefix string, each func(minio.ObjectMultipartInfo) error) error {
	for key, id := "", ""; ; {
		page, err := s.core.ListMultipartUploads(ctx, s.o.Bucket, prefix, key, id, "", 1000)
		if missing(err) {
			return nil // the response of gofakes3 if there are none
		}
		if err != nil {
			return err
		}
		for _, m := range page.Uploads {
			if err := each(m); err != nil {
				return err
			}
		}
		if !page.IsTruncated || (page.NextKeyMarker == key && page.NextUploadIDMarker == id) {
			return nil
		}
		key = page.NextKeyMarker
		id = page.NextUploadIDMarker
	}
}

func (s *Store) parts(ctx context.Context, key, id string) (map[int]minio.ObjectPart, error) {
	parts := map[int]minio.ObjectPart{}
	for after := 0; ; {
		page, err := s.core.ListObjectParts(ctx, s.o.Bucket, key, id, after, 1000)
		if err != nil {
			return nil, err
		}
		for _, p := range page.ObjectParts {
			p.ETag = strings.Trim(p.ETag, `"`)
			parts[p.PartNumber] = p
		}
		if !page.IsTruncated || page.NextPartNumberMarker <= after {
			return parts, nil
		}
		after = page.NextPartNumberMarker
	}
}

// Clean removes unfinished uploads below the prefix that are older than
// olderThan, except those of a running Put of this store. It returns their
// number. MinIO cannot list uploads by prefix; it removes them itself after a
// day.
func (s *Store) Clean(ctx context.Context, olderThan time.Duration) (int, error) {
	n := 0
	before := time.Now().Add(-olderThan)
	err := s.uploads(ctx, s.root(), func(m minio.ObjectMultipartInfo) error {
		_, busy := s.active.Load(m.UploadID)
		if busy || !m.Initiated.Before(before) || !strings.HasPrefix(m.Key, s.root()) {
			return nil
		}
		err := s.core.AbortMultipartUpload(ctx, s.o.Bucket, m.Key, m.UploadID)
		if err != nil && !missing(err) {
			return errors.Join(fmt.Errorf("abort upload of %s", m.Key), plain(err))
		}
		n++
		return nil
	})
	if err != nil {
		return n, fmt.Errorf("clean %s: %w", s.URL(), plain(err))
	}
	return n, nil
}
