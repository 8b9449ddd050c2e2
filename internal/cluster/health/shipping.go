package health

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// Shipping is how far the stores have the log of one manager, whoever ships it.
type Shipping struct {
	Every  time.Duration   `json:"every_ns"`
	Stores []ShippingStore `json:"stores"`
}

// ShippingStore is the part of Shipping about one store.
type ShippingStore struct {
	URL string `json:"url"`
	// Active is true if this manager ships to it, false for a standby.
	Active bool `json:"active"`
	// Index is the last entry that a recovery reaches, 0 if that is not known.
	Index uint64 `json:"index"`
	// Unshipped is the age of the oldest write that the store lacks, 0 without one.
	Unshipped time.Duration `json:"unshipped_ns"`
	Error     string        `json:"error,omitempty"`
}

// Worst returns the store that is furthest behind, nil if s is nil.
func (s *Shipping) Worst() (worst *quorum.Shipping) {
	if s == nil {
		return nil
	}
	for _, store := range s.Stores {
		if worst == nil || store.Unshipped > worst.Unshipped {
			worst = &quorum.Shipping{Store: store.URL, Every: s.Every, Unshipped: store.Unshipped, Error: store.Error}
		}
	}
	return worst
}
