package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrUnreadable means that a store has a record that is damaged, untrusted or from a newer version.
var ErrUnreadable = errors.New("a record cannot be read")

// Unreadable is such a record. Service, NodeID and Started follow from the name of its object.
type Unreadable struct {
	Store           snapshot.Store
	Object          string
	Service, NodeID string
	Started         time.Time
	Cause           error

	untrusted *Backup
}

func (u Unreadable) String() string {
	return fmt.Sprintf("the record %s in %s is ignored: %v", u.Object, u.Store.URL(), u.Cause)
}

// Delete removes the record. It returns snapshot.ErrLocked if the record is locked.
func (u Unreadable) Delete(ctx context.Context) error {
	if err := u.Store.Delete(ctx, u.Object); err != nil {
		return storeio.Error(u.Store, err)
	}
	return nil
}

// Unreadable returns the records that the index has downloaded and ignored so far.
func (x *Index) Unreadable() (all []Unreadable) {
	for _, key := range slices.Sorted(maps.Keys(x.series)) {
		for _, e := range x.series[key] {
			if e.ignored != nil {
				all = append(all, e.unreadable())
			}
		}
	}
	return all
}

func (e *entry) unreadable() Unreadable {
	dir := path.Dir(e.object)
	started := startedOf(e.object)
	return Unreadable{Store: e.store, Object: e.object, Service: path.Base(path.Dir(dir)), NodeID: path.Base(dir), Started: started, Cause: e.ignored, untrusted: e.untrusted}
}

// UntrustedCopies returns the untrusted records of timelines outside the swarm's past. A copy of the swarm signs with a
// key of its own, and must not stop the retention. These records are never restored, but their data must be kept.
func (x *Index) UntrustedCopies() (all []*Backup) {
	for _, u := range x.Unreadable() {
		if x.isFromCopy(u) {
			all = append(all, u.untrusted)
		}
	}
	return all
}

func (x *Index) isFromCopy(u Unreadable) bool {
	return u.untrusted != nil && x.lineage != nil && x.lineage.Index(x.TimelineOf(u.untrusted)) < 0
}

// CheckComplete returns an error unless the index has read every listing, and every record apart from UntrustedCopies.
// Only then is it known which
// data no backup refers to. Call Everything first. Errors wrap snapshot.ErrStore or ErrUnreadable.
func (x *Index) CheckComplete() error {
	failed := x.ListingError()
	for _, entries := range x.series {
		for _, e := range entries {
			failed = cmp.Or(failed, e.failed)
		}
	}
	if failed != nil {
		return fmt.Errorf("no backup of a volume is removed while a store cannot be read: %w", failed)
	}
	var texts []string
	for _, u := range x.Unreadable() {
		if !x.isFromCopy(u) {
			texts = append(texts, u.String())
		}
	}
	if len(texts) > 0 {
		return fmt.Errorf("no backup of a volume is removed while %w: %s", ErrUnreadable, words.ListSome(texts, 3))
	}
	return nil
}
