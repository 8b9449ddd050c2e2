// Package storeio reads and writes the small objects of a store, such as signed records.
package storeio

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Error adds snapshot.ErrStore and the store's URL to an error.
func Error(s snapshot.Store, err error) error {
	return fmt.Errorf("%w %s: %w", snapshot.ErrStore, s.URL(), err)
}

// ListError means that a store cannot be listed.
type ListError struct {
	URL string
	Err error
}

func (e ListError) Error() string { return fmt.Sprintf("list %s: %v", e.URL, e.Err) }
func (e ListError) Unwrap() error { return e.Err }

// Get reads at most limit bytes of an object. It returns the store's errors unchanged.
func Get(ctx context.Context, s snapshot.Store, name string, limit int64) ([]byte, error) {
	body, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, limit))
}

// PutVerified stores an object, and reads it back with the limit that its readers pass to Get. Errors
// wrap snapshot.ErrStore.
func PutVerified(ctx context.Context, s snapshot.Store, name string, data []byte, limit int64) error {
	if err := Put(ctx, s, name, data); err != nil {
		return err
	}
	return Verify(ctx, s, name, data, limit)
}

// Put is the first half of PutVerified.
func Put(ctx context.Context, s snapshot.Store, name string, data []byte) error {
	if err := s.Put(ctx, name, func(w io.Writer) error { _, err := w.Write(data); return err }); err != nil {
		return Error(s, err)
	}
	return nil
}

// Verify is the second half of PutVerified.
func Verify(ctx context.Context, s snapshot.Store, name string, data []byte, limit int64) error {
	stored, err := Get(ctx, s, name, limit)
	if err != nil {
		return Error(s, err)
	}
	if !bytes.Equal(stored, data) {
		return Error(s, fmt.Errorf("%s differs from what was written", name))
	}
	return nil
}
