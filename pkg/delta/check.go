package delta

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Check reads the deltas since a snapshot, checks them like Load, and returns their number. It uses no
// identity, so it cannot verify that their entries follow from each other. ErrMissing means that some
// index is in no delta.
func Check(ctx context.Context, s snapshot.Store, m *snapshot.Manifest, trusted []string) (int, error) {
	all, err := listRange(ctx, s, LogOf(m), m.Contents.Index+1, PointInTime{})
	if err != nil {
		return 0, err
	}
	reach := Reach(m, all)
	merged := newMerges(all, PointInTime{})
	all = slices.DeleteFunc(all, func(d Stored) bool { return d.Until.Before(m.Created) || merged.covering(d.Name) != nil })
	for some := range slices.Chunk(all, maxRequests) {
		errs := inParallel(some, func(d Stored) error {
			if d.First > reach {
				return fmt.Errorf("the shipped log ends at index %d: %w before %s", reach, ErrMissing, d.Name)
			}
			_, err := Load(ctx, s, d.Name, trusted)
			return err
		})
		if err := cmp.Or(errs...); err != nil {
			return 0, err
		}
	}
	return len(all), nil
}
