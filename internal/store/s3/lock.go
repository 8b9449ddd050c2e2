package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Lock implements snapshot.Locker, in the mode of Options.LockMode.
func (s *Store) Lock(ctx context.Context, name string, until time.Time) error {
	key, err := s.key(name)
	if err != nil {
		return err
	}
	if s.o.LockMode == "" {
		return fmt.Errorf("lock %s: no lock mode is set", name)
	}
	if err := s.lock(ctx, key, until); err != nil {
		return fmt.Errorf("lock %s: %w", name, plain(err))
	}
	return nil
}

// lock reads the current lock first: in governance mode some servers let
// privileged users shorten a lock without an explicit request. It also reads the
// lock afterwards: a server without locks may ignore the request or store
// something else.
func (s *Store) lock(ctx context.Context, key string, until time.Time) error {
	until = until.UTC().Truncate(time.Second)
	now, _, err := s.locked(ctx, key)
	switch {
	case missing(err):
		return snapshot.ErrNotExist
	case err != nil:
		return err
	case until.Equal(now):
		return nil
	case until.Before(now):
		return fmt.Errorf("%w until %s", snapshot.ErrLocked, units.Timestamp(now))
	}
	if err := s.canLock(ctx); err != nil {
		return err
	}
	mode := lockModes[s.o.LockMode]
	err = s.core.PutObjectRetention(ctx, s.o.Bucket, key, minio.PutObjectRetentionOptions{Mode: &mode, RetainUntilDate: &until})
	if noLock(err) {
		return fmt.Errorf("%w: %v", snapshot.ErrNoLock, plain(err))
	}
	if err == nil {
		now, _, err = s.locked(ctx, key)
	}
	if err == nil && !now.Equal(until) {
		return fmt.Errorf("%w: the server accepted the lock but does not report it", snapshot.ErrNoLock)
	}
	return err
}

// WithoutLocks returns a copy of the store that does not lock new objects.
func (s *Store) WithoutLocks() *Store {
	unlocked := *s
	unlocked.o.LockFor = 0
	return &unlocked
}

// canLock returns ErrNoLock if the bucket has no object lock. Without permission to read that setting
// it returns nil, and any problem surfaces when an object is locked.
func (s *Store) canLock(ctx context.Context) error {
	on, err := s.lockEnabled(ctx)
	if status(err) == http.StatusForbidden {
		return nil
	}
	if err == nil && !on {
		return snapshot.ErrNoLock
	}
	return err
}

// lockEnabled caches a positive result, because object lock cannot be disabled.
func (s *Store) lockEnabled(ctx context.Context) (bool, error) {
	if s.locks.Load() {
		return true, nil
	}
	enabled, _, _, _, err := s.core.GetObjectLockConfig(ctx, s.o.Bucket)
	var otherAnswer xml.UnmarshalError // from a server that does not support this request
	if noLock(err) || missing(err) || status(err) == http.StatusNotImplemented || errors.As(err, &otherAnswer) {
		return false, nil
	}
	s.locks.Store(enabled == "Enabled")
	return enabled == "Enabled", err
}

// noLock recognizes the response for a bucket without object lock. AWS and MinIO return InvalidRequest
// and name the missing configuration.
func noLock(err error) bool {
	switch code(err) {
	case "ObjectLockConfigurationNotFoundError", "InvalidBucketObjectLockConfiguration":
		return true
	case "InvalidRequest":
		return strings.Contains(strings.ToLower(err.Error()), "lock")
	}
	return false
}

// LockedUntil implements snapshot.Locker. It reads the headers of the object,
// because some servers return the retention in an unreadable form.
func (s *Store) LockedUntil(ctx context.Context, name string) (time.Time, error) {
	key, err := s.key(name)
	if err != nil {
		return time.Time{}, err
	}
	until, held, err := s.locked(ctx, key)
	if held == legalHold {
		return snapshot.LegalHold(), nil
	}
	if missing(err) {
		err = snapshot.ErrNotExist
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("lock of %s: %w", name, plain(err))
	}
	return until, nil
}

const legalHold = "by a legal hold"

// locked returns when an object's lock expires. held is the reason why the object cannot be deleted
// now, or "" if it can be.
func (s *Store) locked(ctx context.Context, key string) (until time.Time, held string, err error) {
	info, err := s.stat(ctx, key)
	if err != nil {
		return time.Time{}, "", err
	}
	if text := info.Metadata.Get("X-Amz-Object-Lock-Retain-Until-Date"); text != "" {
		until, err = time.Parse(time.RFC3339, text)
		if err != nil {
			return time.Time{}, "", fmt.Errorf("malformed lock %q", text)
		}
	}
	switch {
	case info.Metadata.Get("X-Amz-Object-Lock-Legal-Hold") == "ON":
		held = legalHold
	case time.Now().Before(until):
		held = "until " + units.Timestamp(until)
	}
	return until, held, nil
}

// refusedByLock recognizes both 403 (AWS) and 400 (MinIO). 403 is also the response without permission
// to delete.
func refusedByLock(err error, until time.Time) bool {
	switch status(err) {
	case http.StatusForbidden, http.StatusBadRequest:
	default:
		return false
	}
	text := strings.ToLower(err.Error())
	return time.Now().Before(until) || strings.Contains(text, "worm") || strings.Contains(text, "object lock") || code(err) == "ObjectLocked"
}
