package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

const (
	leaseTimeout = time.Second
	// abandonedAfter is the number of TTLs without a renewal after which a lease is ignored.
	abandonedAfter = 10
)

// readLease returns nil if the lease is free, and last if it cannot be read.
func readLease(ctx context.Context, s lease.Store, last *Lease) *Lease {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	h, err := lease.Current(ctx, s)
	if err != nil {
		return last
	}
	return leaseOf(h)
}

// loggedLease returns the lease in a manager's log, nil if it is free or unreadable.
func loggedLease(st *raftlog.State) *Lease {
	for _, o := range st.OfKind(raftlog.KindConfig) {
		if o.Name != lease.Name {
			continue
		}
		value, _ := o.Value() // nil after an error
		if config, ok := value.(*api.Config); ok {
			return leaseOf(lease.ParseHolder(config.Spec.Annotations.Labels))
		}
	}
	return nil
}

func leaseOf(h lease.Holder) *Lease {
	if LeaseFree(h, time.Now()) {
		return nil
	}
	return &Lease{Owner: h.Host, Purpose: h.Purpose, Node: h.Node, Since: h.Since.UTC(), Expires: h.Renewed.Add(h.TTL)}
}

// LeaseFree reports whether the lease was released or abandoned.
func LeaseFree(h lease.Holder, now time.Time) bool {
	return h.Free() || now.Sub(h.Renewed) > abandonedAfter*h.TTL
}

// work returns nil if there is no lease or it has expired.
func (l *Lease) work(now time.Time) *quorum.Work {
	if l == nil || now.After(l.Expires) {
		return nil
	}
	text := fmt.Sprintf("%s by %s", cmp.Or(l.Purpose, "managers may be stopped"), l.Owner)
	if !l.Since.IsZero() {
		text += " since " + units.Time(l.Since)
	}
	return &quorum.Work{Text: text, Node: l.Node}
}

// maxOutageAge is how long a stop for a backup counts as planned. The guard tries to start dockerd for
// that long; an older record is stale.
const maxOutageAge = 10 * time.Minute

// plannedOutage reports whether swarmdr has stopped the local dockerd and is restarting it.
func (local Local) plannedOutage() bool {
	return !local.OutageSince.IsZero() && local.At.Sub(local.OutageSince) < maxOutageAge
}

// work returns the operation that is stopping managers, or nil. Nobody can read the
// lease during an election, so a manager's own report counts too.
func (f *survey) work() *quorum.Work {
	work := f.lease.work(time.Now())
	led := slices.ContainsFunc(f.view.Voters, func(v quorum.Voter) bool { return v.Leader })
	for _, v := range f.view.Voters {
		reportsStopped := v.Facts != nil && v.Facts.Stopped
		isUpAgain := v.ID != f.self && led && v.Reach == quorum.Reachable // so its report is out of date
		if !reportsStopped || isUpAgain {
			continue
		}
		work = cmp.Or(work, &quorum.Work{Text: "a cold backup"})
		work.Node = v.ID
	}
	return work
}
