package ship

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
)

// A request that takes longer counts as a failure, so that a standby takes over.
const (
	putStall     = 2 * time.Second
	connectStall = 10 * time.Second
)

// published is the status after the last step. Values that depend on the clock are computed when the
// status is read, from the times of each store.
type published struct {
	rpc.ShippingStatus
	times []storeTimes
}

type storeTimes struct {
	waiting time.Time // when the oldest unshipped write appeared
	stalls  time.Time // when the request in flight counts as stalled
}

func (p *published) add(store rpc.ShippingStore, times storeTimes) {
	p.Stores = append(p.Stores, store)
	p.times = append(p.times, times)
}

// Status returns the state of the shipper. It never blocks.
func (s *Shipper) Status() rpc.ShippingStatus {
	status := *s.status.Load()
	status.Stores = slices.Clone(status.Stores)
	for i, times := range status.times {
		store := &status.Stores[i]
		if !times.waiting.IsZero() {
			store.Unshipped = max(time.Since(times.waiting), 1)
		}
		if store.Error == "" && !times.stalls.IsZero() && time.Now().After(times.stalls) {
			store.Error = "the store is slow to respond"
		}
	}
	return status.ShippingStatus
}

func (s *session) publish() {
	status := &published{ShippingStatus: rpc.ShippingStatus{NodeID: s.nodeID(), Leader: s.leads(), Every: s.Every, Last: s.log.last(), Leadership: s.log.leadership()}}
	for _, u := range s.uploaders {
		status.add(s.storeStatus(u))
	}
	s.status.Store(status)
}

func (s *session) storeStatus(u *uploader) (rpc.ShippingStore, storeTimes) {
	store := rpc.ShippingStore{ID: u.id, URL: u.store.URL(), Active: u.active, Timeline: u.timeline, Conflict: u.audit.conflict}
	times := storeTimes{waiting: s.waitingSince(u)}
	owesSnapshot := u.active && s.log.removal > s.snapshots.index
	if u.gap.IsZero() && u.timeline != "" && len(u.spool.waiting) == 0 && !owesSnapshot {
		store.Position = u.at
	}
	if !u.active && s.storeIsAhead(u) {
		times.waiting = time.Time{}
	}
	switch {
	case u.err != nil:
		store.Error = u.err.Error()
	case !u.gap.IsZero() && s.snapshots.err != nil:
		store.Error = s.snapshots.err.Error()
	case u.audit.err != nil:
		store.Error = u.audit.err.Error()
		store.Unverified = true
	case u.busy() && u.at == nil:
		times.stalls = u.started.Add(connectStall)
	case u.busy():
		times.stalls = u.started.Add(putStall)
	}
	return store, times
}

// publishStopped publishes that no session runs, and why if that is known. The reported ages keep
// growing.
func (s *Shipper) publishStopped(why string) {
	status := &published{ShippingStatus: rpc.ShippingStatus{Every: s.Every, Error: why}}
	for i, store := range s.Stores {
		waiting := time.Now()
		if before := s.status.Load(); before != nil {
			waiting = earliest(before.times[i].waiting, waiting)
		}
		status.add(rpc.ShippingStore{URL: store.URL(), Error: why}, storeTimes{waiting: waiting})
	}
	s.status.Store(status)
}
