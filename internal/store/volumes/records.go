package volumes

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Records are the backups by which the services of a swarm are judged.
type Records struct {
	// Newest is the result of Index.Newest, followed by the backups of the images in the specs.
	Newest []*Backup
	// HasFailedStore means that a store could not be read, and may have further backups. A record that is damaged or
	// not trusted is no such failure: no recovery would use it.
	HasFailedStore bool
}

// RecordsFor returns the records that had finished by a time. The zero time means now. If only the record of an earlier image
// is unreadable, it returns the others with the error.
func (x *Index) RecordsFor(ctx context.Context, model *workload.Model, by time.Time) (Records, error) {
	newest, err := x.Newest(ctx, "", by)
	if err != nil {
		return Records{}, err
	}
	for _, s := range model.Services() {
		found, err := x.ImagesNamed(ctx, s.Name, s.Image, by) // after a rollback, that is not the newest image
		if err != nil {
			return Records{Newest: newest, HasFailedStore: true}, err
		}
		for _, b := range found {
			if !slices.Contains(newest, b) {
				newest = append(newest, b)
			}
		}
	}
	return Records{Newest: newest, HasFailedStore: x.ListingError() != nil}, nil
}

// ListingError returns the error of the first store that could not be read, or nil.
func (x *Index) ListingError() error { return cmp.Or(x.failedListings...) }
