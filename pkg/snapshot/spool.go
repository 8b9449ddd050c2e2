package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// A spool is a local store that keeps snapshots until every other store has
// them. A backup goes to the spool first. If another store fails, the snapshot
// is encrypted and complete, and its upload can be resumed.

// Delivery is the result of Drain for one store.
type Delivery struct {
	URL    string
	Copied []Name
	// Err is the reason why the store did not accept all snapshots. It is in the tree of the error
	// that Drain returns.
	Err error
}

// Drain copies every snapshot in spool, oldest first, to each of the stores, and removes a snapshot
// from the spool once all stores have it. It fails if there are no stores. If a store fails, Drain
// continues with the next store. A damaged or conflicting snapshot stays in the spool and is reported;
// later snapshots are still copied.
func Drain(ctx context.Context, spool Store, stores []Store, trusted []string) ([]Delivery, error) {
	if len(stores) == 0 {
		return nil, fmt.Errorf("drain %s: no stores to deliver to", spool.URL())
	}
	names, err := byAge(ctx, spool)
	if err != nil {
		return nil, err
	}
	copies := map[Name]int{}
	var deliveries []Delivery
	var failed []error
	for _, to := range stores {
		d := deliver(ctx, spool, to, names, trusted)
		for _, name := range d.Copied {
			copies[name]++
		}
		deliveries = append(deliveries, d)
		failed = append(failed, d.Err)
	}
	for _, name := range names {
		if copies[name] == len(stores) {
			failed = append(failed, deleteSnapshot(ctx, spool, name))
		}
	}
	return deliveries, errors.Join(failed...)
}

func deliver(ctx context.Context, spool, to Store, names []Name, trusted []string) Delivery {
	d := Delivery{URL: to.URL()}
	if len(names) > 0 {
		d.Err = storeError(to, to.Ready(ctx))
	}
	if d.Err != nil {
		return d
	}
	var failed []error
	for _, name := range names {
		err := Copy(ctx, spool, to, name, trusted)
		if err == nil {
			d.Copied = append(d.Copied, name)
			continue
		}
		failed = append(failed, err)
		if !isSnapshotError(err) {
			break
		}
	}
	d.Err = errors.Join(failed...)
	return d
}

// isSnapshotError reports whether an error of Copy concerns only that snapshot,
// so that the others need not wait.
func isSnapshotError(err error) bool {
	return IsCorrupt(err) || isManifestError(err) || errors.Is(err, ErrExist)
}

// Trim removes the oldest snapshots from spool until it holds at most maxBytes
// bytes, and returns their names. It always keeps the newest, however large it
// is.
func Trim(ctx context.Context, spool Store, maxBytes int64) ([]Name, error) {
	names, err := byAge(ctx, spool)
	if err != nil {
		return nil, err
	}
	sizes, total, err := sizesOf(ctx, spool)
	if err != nil {
		return nil, err
	}
	var dropped []Name
	for len(names) > 1 && total > maxBytes {
		name := names[0]
		if err := deleteSnapshot(ctx, spool, name); err != nil {
			return dropped, err
		}
		total -= sizes[name.Archive()] + sizes[name.Manifest()]
		dropped = append(dropped, name)
		names = names[1:]
	}
	return dropped, nil
}

// byAge lists the snapshots of all managers, the oldest first.
func byAge(ctx context.Context, s Store) ([]Name, error) {
	names, err := List(ctx, s, "")
	slices.SortStableFunc(names, func(a, b Name) int { return a.Time().Compare(b.Time()) })
	return names, err
}

// deleteSnapshot removes the manifest first, so that a killed run leaves no
// snapshot without an archive.
func deleteSnapshot(ctx context.Context, s Store, name Name) error {
	for _, object := range []string{name.Manifest(), name.Archive()} {
		if err := s.Delete(ctx, object); err != nil {
			return storeError(s, err)
		}
	}
	return nil
}

func sizesOf(ctx context.Context, s Store) (sizes map[string]int64, total int64, err error) {
	sizes = map[string]int64{}
	for o, err := range s.List(ctx, "") {
		if err != nil {
			return nil, 0, storeError(s, err)
		}
		sizes[o.Name] = o.Size
		total += o.Size
	}
	return sizes, total, nil
}

// Sweep removes archives without a manifest, which killed backups leave behind, from spool. It must
// not run concurrently with writes to spool.
func Sweep(ctx context.Context, spool Store) error {
	entries, err := Entries(ctx, spool, "")
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Manifest || !e.Archive {
			continue
		}
		if err := spool.Delete(ctx, e.Name.Archive()); err != nil {
			return storeError(spool, err)
		}
	}
	return nil
}
