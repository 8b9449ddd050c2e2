package workload

import (
	"slices"
	"time"
)

// RecordCount is how many records of backups a store must have. The swarm keeps it, because an emptied store looks
// like a new one.
type RecordCount struct {
	Store    string `json:"store"`
	Endpoint string `json:"endpoint,omitempty"`
	// Managers are the node IDs that share this directory. The same path may be another directory on other managers.
	// It is empty for a bucket.
	Managers []string `json:"managers,omitempty"`
	// Timeline is needed because a recovery brings back an old count.
	Timeline string `json:"timeline"`
	Records  int    `json:"records"`
	// Newest is when the newest of these backups began.
	Newest time.Time `json:"newest"`
}

// RecordLoss is a count of which a store has lacked some records.
type RecordLoss struct {
	RecordCount
	Missing int       `json:"missing"`
	Noticed time.Time `json:"noticed"`
}

// RecordListing is what a manager finds in a store.
type RecordListing struct {
	Store, Endpoint, Timeline string
	// Manager is empty for a bucket.
	Manager string
	// Starts has the time of each record.
	Starts []time.Time
}

func (l RecordListing) isStoreOf(c RecordCount) bool {
	if l.Store != c.Store || l.Endpoint != c.Endpoint {
		return false
	}
	return l.Manager == "" || slices.Contains(c.Managers, l.Manager) || slices.ContainsFunc(l.Starts, c.Newest.Equal)
}

// missing returns how many of the counted records the listing lacks.
func (l RecordListing) missing(c RecordCount) int {
	return c.Records - len(slices.DeleteFunc(slices.Clone(l.Starts), c.Newest.Before))
}

// CompareRecords notes a loss that the listing shows, and returns the number of lost records. It ends an earlier loss
// whose records are back. A count says nothing if the store has a later record: a run that the swarm has not counted,
// as after a VM rollback, may have applied the retention.
func (r *Runs) CompareRecords(l RecordListing, now time.Time) (missing int) {
	r.Losses = slices.DeleteFunc(slices.Clone(r.Losses), func(loss RecordLoss) bool {
		return l.isStoreOf(loss.RecordCount) && l.missing(loss.RecordCount) <= 0
	})
	for _, c := range r.Counts {
		isCurrent := l.isStoreOf(c) && c.Timeline == l.Timeline && !slices.ContainsFunc(l.Starts, c.Newest.Before)
		if !isCurrent || l.missing(c) <= 0 {
			continue
		}
		const maxLosses = 10 // the swarm keeps them in its raft log
		isKnown := slices.ContainsFunc(r.Losses, func(loss RecordLoss) bool { return loss.Store == c.Store && loss.Newest.Equal(c.Newest) })
		if !isKnown && len(r.Losses) < maxLosses {
			r.Losses = append(r.Losses, RecordLoss{c, l.missing(c), now})
		}
		return l.missing(c)
	}
	return 0
}

// CountRecords replaces the count of a store. Unless the listing is exact, the store only has to keep any record.
func (r *Runs) CountRecords(l RecordListing, isExact bool) {
	next := RecordCount{Store: l.Store, Endpoint: l.Endpoint, Timeline: l.Timeline, Records: 1}
	if isExact {
		next.Records = len(l.Starts)
	}
	if l.Manager != "" {
		next.Managers = []string{l.Manager}
	}
	var counts []RecordCount
	for _, c := range r.Counts {
		if l.isStoreOf(c) {
			next.Managers = slices.Compact(slices.Sorted(slices.Values(append(next.Managers, c.Managers...))))
		} else if c.Timeline == l.Timeline {
			counts = append(counts, c)
		}
	}
	if len(l.Starts) > 0 {
		next.Newest = slices.MaxFunc(l.Starts, time.Time.Compare)
		counts = append(counts, next)
	}
	r.Counts = counts
}
