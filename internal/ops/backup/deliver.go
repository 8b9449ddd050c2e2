package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrDelivery means that the snapshot was taken, but not every store has it.
var ErrDelivery = errors.New("the snapshot is not in every store")

// destination is where a backup goes: to the first place, and from there to the others.
type destination struct {
	spool    *file.Store // nil without a spool
	max      int64       // size limit of the spool in bytes
	stores   []snapshot.Store
	direct   bool // the first place is a store
	progress func(step string)
}

// sweep removes the files that a killed run left in the spool. If that fails, the backup continues:
// the stores matter more.
func (d *destination) sweep(ctx context.Context) {
	if d.spool == nil {
		return
	}
	if err := snapshot.Sweep(ctx, d.spool); err != nil {
		slog.Warn("cannot clean up the spool", "error", err)
	}
}

// Delivery lists where a new snapshot is stored.
type Delivery struct {
	Stores []StoreResult `json:"stores"`
	// Spooled is true while this machine keeps the snapshot, until every store has it.
	Spooled bool `json:"spooled"`
	// Dropped are older snapshots that a full spool removed before every store had
	// them.
	Dropped []snapshot.Name `json:"dropped,omitempty"`
}

// StoreResult is the result for one store. Error is empty if the store has the snapshot.
type StoreResult struct {
	URL   string `json:"url"`
	Error string `json:"error,omitempty"`
}

// deliver copies the new snapshot, and any snapshots still in the spool, to all stores. Its errors are
// ErrStore and ErrDelivery.
func (d *destination) deliver(ctx context.Context, name snapshot.Name, trusted []string) (Delivery, error) {
	if d.direct {
		result, err := d.copy(ctx, name, trusted)
		return result, errors.Join(err, d.emptySpool(ctx, trusted))
	}
	d.progress("deliver the snapshots in the spool")
	deliveries, failed := snapshot.Drain(ctx, d.spool, d.stores, trusted)
	result := Delivery{Stores: []StoreResult{}}
	for _, one := range deliveries {
		result.Stores = append(result.Stores, StoreResult{one.URL, errlist.Text(one.Err)})
	}
	result.Spooled = failed != nil
	dropped, err := snapshot.Trim(ctx, d.spool, d.max)
	result.Dropped = dropped
	if failed != nil {
		failed = fmt.Errorf("%w: %w", ErrDelivery, failed)
	}
	if len(dropped) > 0 {
		err = errors.Join(err, fmt.Errorf("%w: the spool is full: dropped %s that had not reached every store", ErrDelivery, words.Count(len(dropped), "older snapshot", "older snapshots")))
	}
	return result, errors.Join(failed, err)
}

// emptySpool delivers the snapshots in a spool that this backup did not use. An unreadable spool was
// logged before.
func (d *destination) emptySpool(ctx context.Context, trusted []string) error {
	if d.spool == nil {
		return nil
	}
	deliveries, err := snapshot.Drain(ctx, d.spool, d.stores, trusted)
	if deliveries == nil || err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrDelivery, err)
}

func (d *destination) copy(ctx context.Context, name snapshot.Name, trusted []string) (Delivery, error) {
	result := Delivery{Stores: []StoreResult{{URL: d.stores[0].URL()}}}
	failed := error(nil)
	for _, to := range d.stores[1:] {
		d.progress("copy to " + to.URL())
		err := snapshot.Copy(ctx, d.stores[0], to, name, trusted)
		result.Stores = append(result.Stores, StoreResult{to.URL(), errlist.Text(err)})
		failed = errors.Join(failed, err)
	}
	if failed != nil {
		failed = fmt.Errorf("%w: %w", ErrDelivery, failed)
	}
	return result, failed
}
