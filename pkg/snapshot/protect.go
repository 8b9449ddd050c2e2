package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Protect puts a keep marker beside the snapshot, so that retention keeps it until Unprotect. reason
// and by are informational. It returns ErrNotExist if there is no such snapshot, ErrExist if the
// snapshot is already protected, or an error from the store.
func Protect(ctx context.Context, s Store, name Name, reason, by string) error {
	return protect(ctx, s, Marker{Name: name, Reason: reason, By: by})
}

func protect(ctx context.Context, s Store, m Marker) error {
	name := m.Name
	if err := checkExists(ctx, s, name); err != nil {
		return err
	}
	if err := putMarker(ctx, s, name.keep(), m); err != nil {
		return err
	}
	err := checkExists(ctx, s, name) // a concurrent expiry may have removed the snapshot
	if errors.Is(err, ErrNotExist) {
		return errors.Join(err, Unprotect(ctx, s, name))
	}
	return err
}

// Unprotect removes the keep marker. A missing marker is not an error.
func Unprotect(ctx context.Context, s Store, name Name) error {
	return storeError(s, s.Delete(ctx, name.keep()))
}

// Protections reads the keep markers of all snapshots whose name begins with prefix. An unreadable
// marker is reported in the error, and appears in the list with only its name.
func Protections(ctx context.Context, s Store, prefix string) ([]Marker, error) {
	return markers(ctx, s, prefix, func(e Entry) bool { return e.Protected }, Name.keep)
}

func checkExists(ctx context.Context, s Store, name Name) error {
	names, err := List(ctx, s, string(name))
	if err != nil {
		return err
	}
	if !slices.Contains(names, name) {
		return fmt.Errorf("%q in %s: %w", name, s.URL(), ErrNotExist)
	}
	return nil
}
