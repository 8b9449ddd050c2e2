package ship

import (
	"slices"
	"time"
)

// A request that takes longer counts as a failure, so that a standby steps in.
const (
	putStall     = 2 * time.Second
	connectStall = 10 * time.Second
)

// Status is what a shipper tells its peers and its agent. It holds no secret.
type Status struct {
	NodeID string        `json:"node_id"`
	Leader bool          `json:"leader"`
	Every  time.Duration `json:"every_ns"`
	// Last and Leadership are index and term of the last entry of its log.
	Last       uint64        `json:"last"`
	Leadership uint64        `json:"leadership"`
	Stores     []StoreStatus `json:"stores"`
	// Error says why it cannot read the log. Each store has that error too.
	Error string `json:"error,omitempty"`
}

// StoreStatus is the part of a Status about one store.
type StoreStatus struct {
	ID  string `json:"id"`
	URL string `json:"url"`
	// Active is false for a standby.
	Active bool `json:"active"`
	// Position is nil unless it is known, and a recovery can reach it.
	Position *Position `json:"position,omitempty"`
	// Unshipped is the age of the oldest write that the store lacks, 0 without one.
	Unshipped time.Duration `json:"unshipped_ns"`
	Error     string        `json:"error,omitempty"`

	waiting time.Time // since when
	stalls  time.Time // when the request under way has taken too long
}

// Status returns the state of the shipper. It never waits.
func (s *Shipper) Status() Status {
	status := *s.status.Load()
	status.Stores = slices.Clone(status.Stores)
	for i := range status.Stores {
		store := &status.Stores[i]
		if !store.waiting.IsZero() {
			store.Unshipped = max(time.Since(store.waiting), 1)
		}
		if store.Error == "" && !store.stalls.IsZero() && time.Now().After(store.stalls) {
			store.Error = "the store is slow to answer"
		}
	}
	return status
}

func (s *session) publish() {
	status := &Status{NodeID: s.nodeID(), Leader: s.leads(), Every: s.Every, Last: s.log.last(), Leadership: s.log.leadership()}
	for _, l := range s.lanes {
		status.Stores = append(status.Stores, s.storeStatus(l))
	}
	s.status.Store(status)
}

func (s *session) storeStatus(l *lane) StoreStatus {
	store := StoreStatus{ID: l.id, URL: l.store.URL(), Active: l.active, waiting: s.waitingSince(l)}
	if l.gap.IsZero() && len(l.spool.waiting) == 0 && (!l.active || s.log.removal <= s.snapshots.index) {
		store.Position = l.at
	}
	if !l.active && s.storeIsAhead(l) {
		store.waiting = time.Time{}
	}
	switch {
	case l.err != nil:
		store.Error = l.err.Error()
	case !l.gap.IsZero() && s.snapshots.err != nil:
		store.Error = s.snapshots.err.Error()
	case l.busy() && l.at == nil:
		store.stalls = l.started.Add(connectStall)
	case l.busy():
		store.stalls = l.started.Add(putStall)
	}
	return store
}

// publishStopped publishes that no session runs, and why if that is known. Ages go on.
func (s *Shipper) publishStopped(why string) {
	status := &Status{Every: s.Every, Error: why}
	for i, store := range s.Stores {
		waiting := time.Now()
		if before := s.status.Load(); before != nil {
			waiting = earliest(before.Stores[i].waiting, waiting)
		}
		status.Stores = append(status.Stores, StoreStatus{URL: store.URL(), Error: why, waiting: waiting})
	}
	s.status.Store(status)
}
