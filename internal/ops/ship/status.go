package ship

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
)

// A request that takes longer counts as a failure, so that a standby steps in.
const (
	putStall     = 2 * time.Second
	connectStall = 10 * time.Second
)

// published is the status after the last step. What depends on the clock is computed
// when it is read, from the times of each store.
type published struct {
	rpc.ShippingStatus
	times []storeTimes
}

type storeTimes struct {
	waiting time.Time // when the oldest write appeared that the store lacks
	stalls  time.Time // when the request under way has taken too long
}

func (p *published) add(store rpc.ShippingStore, times storeTimes) {
	p.Stores, p.times = append(p.Stores, store), append(p.times, times)
}

// Status returns the state of the shipper. It never waits.
func (s *Shipper) Status() rpc.ShippingStatus {
	status := *s.status.Load()
	status.Stores = slices.Clone(status.Stores)
	for i, times := range status.times {
		store := &status.Stores[i]
		if !times.waiting.IsZero() {
			store.Unshipped = max(time.Since(times.waiting), 1)
		}
		if store.Error == "" && !times.stalls.IsZero() && time.Now().After(times.stalls) {
			store.Error = "the store is slow to answer"
		}
	}
	return status.ShippingStatus
}

func (s *session) publish() {
	status := &published{ShippingStatus: rpc.ShippingStatus{NodeID: s.nodeID(), Leader: s.leads(), Every: s.Every, Last: s.log.last(), Leadership: s.log.leadership()}}
	for _, l := range s.lanes {
		status.add(s.storeStatus(l))
	}
	s.status.Store(status)
}

func (s *session) storeStatus(l *lane) (rpc.ShippingStore, storeTimes) {
	store := rpc.ShippingStore{ID: l.id, URL: l.store.URL(), Active: l.active}
	times := storeTimes{waiting: s.waitingSince(l)}
	if l.gap.IsZero() && len(l.spool.waiting) == 0 && (!l.active || s.log.removal <= s.snapshots.index) {
		store.Position = l.at
	}
	if !l.active && s.storeIsAhead(l) {
		times.waiting = time.Time{}
	}
	switch {
	case l.err != nil:
		store.Error = l.err.Error()
	case !l.gap.IsZero() && s.snapshots.err != nil:
		store.Error = s.snapshots.err.Error()
	case l.busy() && l.at == nil:
		times.stalls = l.started.Add(connectStall)
	case l.busy():
		times.stalls = l.started.Add(putStall)
	}
	return store, times
}

// publishStopped publishes that no session runs, and why if that is known. Ages go on.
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
