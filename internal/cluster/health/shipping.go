package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// Shipping describes how much of one manager's log is in the stores, whichever manager ships it.
type Shipping struct {
	Every  time.Duration   `json:"every_ns"`
	Stores []ShippingStore `json:"stores"`
}

// ShippingStore is the part of Shipping about one store.
type ShippingStore struct {
	URL string `json:"url"`
	// Active is true if this manager ships to the store, and false for a standby.
	Active bool `json:"active"`
	// Index is the last entry that a recovery reaches, 0 if that is not known.
	Index uint64 `json:"index"`
	// Unshipped is the age of the oldest write that the store lacks, or 0 if there is none.
	Unshipped time.Duration `json:"unshipped_ns"`
	Error     string        `json:"error,omitempty"`
	// Unverified means that Error comes from the shipper's audit, so Index may not be recoverable.
	Unverified bool `json:"unverified,omitempty"`
	// Conflict is known only to the active shipper.
	Conflict *quorum.Conflict `json:"conflict,omitempty"`
}

// Worst returns the store that is in the worst state, nil if s is nil.
func (s *Shipping) Worst() (worst *quorum.Shipping) {
	for _, store := range s.stores() {
		worst = worst.Worse(&quorum.Shipping{
			Store: store.URL, Every: s.Every, Index: store.Index, Unshipped: store.Unshipped, Error: store.Error,
			Unverified: store.Unverified, Displaced: store.Conflict != nil && store.Conflict.Displaces,
		})
	}
	return worst
}

func (s *Shipping) conflict() (worst *quorum.Conflict) {
	for _, store := range s.stores() {
		worst = worst.Worse(store.Conflict)
	}
	return worst
}

func (s *Shipping) stores() []ShippingStore {
	if s == nil {
		return nil
	}
	return s.Stores
}

// WorstShipping returns nil if the log is not shipped. A standby does not audit the stores, so
// the problems of other managers count too.
func (r *Report) WorstShipping() *quorum.Shipping {
	worst := r.Local.Shipping.Worst()
	for _, m := range r.Quorum.Managers {
		if m.Local == nil {
			continue
		}
		if theirs := m.Local.Shipping.Worst(); theirs != nil && theirs.Status() != quorum.StatusOK {
			worst = worst.Worse(theirs)
		}
	}
	for _, s := range r.currentStores() {
		worst = worst.Worse(s.Shipping)
	}
	return worst
}

// currentStores reconciles r.Stores with the report of this manager's shipper, if there is one.
func (r *Report) currentStores() []quorum.Store {
	if r.Local.Shipping == nil {
		return r.Stores
	}
	stores := slices.Clone(r.Stores)
	for i, s := range stores {
		if r.storesAreFresh {
			stores[i].Shipping = r.Local.Shipping.contradiction(s)
			continue
		}
		// The shipper's audit is newer than the listing, and covers everything but a fork.
		stores[i] = quorum.Store{URL: s.URL, Fork: s.Fork}
	}
	return stores
}

// contradiction returns nil unless a store lacks data that the shipper had reported before the store
// was read.
func (s *Shipping) contradiction(found quorum.Store) *quorum.Shipping {
	i := slices.IndexFunc(s.Stores, func(store ShippingStore) bool { return store.URL == found.URL })
	wrong := quorum.Shipping{Store: found.URL, Every: s.Every, Index: found.Index, Unverified: true}
	switch {
	case i < 0 || s.Stores[i].Index == 0:
		return nil
	case found.Empty || (found.IsDisplaced() && found.Timeline == ""):
		wrong.Error = "the store has no good snapshot of this timeline"
	case found.IsDisplaced():
		wrong.Unverified = false
		wrong.Displaced = true
	case found.Timeline != "" && found.Index < s.Stores[i].Index:
		wrong.Error = fmt.Sprintf("the stored log ends at index %d, although index %d was shipped", found.Index, s.Stores[i].Index)
	default:
		return nil
	}
	return &wrong
}
