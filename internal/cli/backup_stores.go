package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// errDelivery says that the snapshot was taken, but not every store has it.
var errDelivery = errors.New("the snapshot is not in every store")

// destination is where a backup goes: to the first place, and from there to the others.
type destination struct {
	spool  *file.Store // nil: none
	max    int64       // of the spool, in bytes
	stores []snapshot.Store
	direct bool // the first place is a store
	steps  terminal.Steps
}

func (o *storeOptions) destination(cfg config.Config) (*destination, error) {
	stores, err := o.OpenAll(cfg)
	if err != nil {
		return nil, err
	}
	d := &destination{stores: stores, max: int64(cfg.Spool.Max)}
	if d.max > 0 && !allLocal(stores) {
		d.spool = openSpool(cfg)
	}
	return d, nil
}

func allLocal(stores []snapshot.Store) bool {
	return !slices.ContainsFunc(stores, func(s snapshot.Store) bool { return !isLocal(s) })
}

// isLocal reports whether a store is a directory, which needs no spool.
func isLocal(s snapshot.Store) bool {
	_, ok := s.(*file.Store)
	return ok
}

func openSpool(cfg config.Config) *file.Store {
	return file.New(cmp.Or(cfg.Spool.Dir, filepath.Join(cfg.StateDir, "spool")))
}

type delivered struct {
	Stores []deliveredTo `json:"stores"`
	// Spooled is true while this machine keeps the snapshot, until every store has it.
	Spooled bool `json:"spooled"`
	// Dropped are older snapshots that a full spool removed before every store had
	// them.
	Dropped []snapshot.Name `json:"dropped,omitempty"`
}

type deliveredTo struct {
	URL   string `json:"url"`
	Error string `json:"error,omitempty"`
}

// deliver copies the new snapshot, and what the spool still holds, to all stores. Its
// errors are ErrStore and errDelivery.
func (d *destination) deliver(ctx context.Context, name snapshot.Name, trusted []string) (delivered, error) {
	if d.direct {
		result, err := d.copy(ctx, name, trusted)
		return result, errors.Join(err, d.emptySpool(ctx, trusted))
	}
	d.steps.Report("deliver what the spool holds")
	deliveries, failed := snapshot.Drain(ctx, d.spool, d.stores, trusted)
	result := delivered{Stores: []deliveredTo{}}
	for _, one := range deliveries {
		result.Stores = append(result.Stores, deliveredTo{one.URL, text(one.Err)})
	}
	result.Spooled = failed != nil
	dropped, err := snapshot.Trim(ctx, d.spool, d.max)
	result.Dropped = dropped
	if failed != nil {
		failed = fmt.Errorf("%w: %w", errDelivery, failed)
	}
	if len(dropped) > 0 {
		err = errors.Join(err, fmt.Errorf("%w: the spool is full: %d older snapshots were dropped before every store had them", errDelivery, len(dropped)))
	}
	return result, errors.Join(failed, err)
}

// emptySpool delivers what the spool still holds, although the backup did not use it.
// An unreadable spool was logged before.
func (d *destination) emptySpool(ctx context.Context, trusted []string) error {
	if d.spool == nil {
		return nil
	}
	deliveries, err := snapshot.Drain(ctx, d.spool, d.stores, trusted)
	if deliveries == nil || err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errDelivery, err)
}

func (d *destination) copy(ctx context.Context, name snapshot.Name, trusted []string) (delivered, error) {
	result, failed := delivered{Stores: []deliveredTo{{URL: d.stores[0].URL()}}}, error(nil)
	for _, to := range d.stores[1:] {
		d.steps.Report("copy to " + to.URL())
		err := snapshot.Copy(ctx, d.stores[0], to, name, trusted)
		result.Stores = append(result.Stores, deliveredTo{to.URL(), text(err)})
		failed = errors.Join(failed, err)
	}
	if failed != nil {
		failed = fmt.Errorf("%w: %w", errDelivery, failed)
	}
	return result, failed
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

type backupResult struct {
	*snapshot.Manifest
	delivered
}

func printBackup(s *terminal.Streams, r backupResult, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, r)
	}
	c := r.Contents
	fmt.Fprintln(s.Out, r.Name)
	fmt.Fprintf(s.Out, "  %s copy of %s, index %d: %d services, %d secrets, %d configs, %d networks, %d nodes\n", r.Mode, r.Hostname, c.Index,
		c.Objects["service"], c.Objects["secret"], c.Objects["config"], c.Objects["network"], c.Objects["node"])
	if r.Mode == snapshot.Cold {
		fmt.Fprintf(s.Out, "  the engine was down for %.1f s\n", float64(r.DownMS)/1000)
	}
	if c.Autolock {
		fmt.Fprintf(s.Out, "  opens with the unlock key %s\n", c.KeyFingerprint)
	}
	fmt.Fprintf(s.Out, "  %d KiB, decrypted, replayed, stored and read back\n", (r.SealedSize+1023)>>10)
	return printDelivered(s, r.delivered)
}

func printDelivered(s *terminal.Streams, d delivered) error {
	for _, to := range d.Stores {
		state := "stored in"
		if to.Error != "" {
			state = "not stored in"
		}
		fmt.Fprintf(s.Out, "  %s %s\n", state, to.URL)
	}
	if d.Spooled {
		fmt.Fprintln(s.Out, "  kept in the spool: the next backup delivers it")
	}
	return nil
}
