package snapshot

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"
)

// ErrEmptyPolicy is returned by NewPlan for a policy that keeps nothing: that is
// more likely an oversight than intended.
var ErrEmptyPolicy = errors.New("the retention policy keeps nothing")

// ShrinkError is returned by NewPlan for a policy that would remove more than half of a manager's
// snapshots, or of its verified snapshots. If the policy has a daily or hourly rule, a removed
// snapshot does not count if another from the same day is kept.
type ShrinkError struct {
	Cluster, Node string
	Keep, Remove  int
	Verified      bool // the figures count only verified snapshots
}

// Error gives the figures.
func (e *ShrinkError) Error() string {
	kind := "snapshots"
	if e.Verified {
		kind = "verified snapshots"
	}
	return fmt.Sprintf("%s/%s: the policy would remove %d of %d %s, more than half",
		e.Cluster, e.Node, e.Remove, e.Keep+e.Remove, kind)
}

// maxClockSkew is how far a manager's clock may be ahead of ours.
const maxClockSkew = 5 * time.Minute

// Candidate is a snapshot that retention decides on.
type Candidate struct {
	Name Name  `json:"name"`
	Size int64 `json:"size"` // of the archive, in bytes
	// Verified is true if the snapshot has no known fault, see Candidates. Bad is true if its only
	// fault is a bad marker. If both are false, its manifest is untrusted or its archive does not
	// match. Problem is the reason why it is not verified.
	Verified bool `json:"verified"`
	// Signer is the verifier that its signature matches, if no trusted signers
	// were given. It is empty if unknown.
	Signer    string `json:"signer,omitempty"`
	Bad       bool   `json:"bad,omitempty"`
	Problem   string `json:"problem,omitempty"`
	Protected bool   `json:"protected,omitempty"`
	// LockedUntil is as Locker.LockedUntil returns it.
	LockedUntil time.Time `json:"locked_until,omitzero"`
	// Timeline is the ID of its timeline. It is empty for InitialTimeline, and if unknown.
	Timeline string `json:"timeline,omitempty"`
}

// Kept is a snapshot that is kept, with all reasons. Future means that it is dated in the future, and
// Leaving means that only a lock keeps it.
type Kept struct {
	Candidate
	Reasons []string `json:"reasons"`
	Future  bool     `json:"future,omitempty"`
	Leaving bool     `json:"leaving,omitempty"`
}

// Plan lists the objects that Expire removes.
type Plan struct {
	// Prefix is the prefix of all names in the plan.
	Prefix string      `json:"prefix"`
	Keep   []Kept      `json:"keep"`
	Remove []Candidate `json:"remove"`
	// Orphans are left from killed backups and expiries.
	Orphans []Name `json:"orphans"`

	refused []*ShrinkError
	// basesKnown is true once the caller has had the chance to keep the bases of the shipped log.
	basesKnown bool
}

// Allow overrides the refusals for which may returns true, and returns the remaining refusals.
func (p *Plan) Allow(may func(*ShrinkError) bool) error {
	p.refused = slices.DeleteFunc(p.refused, may)
	return p.refusal()
}

// Retain keeps these snapshots of the plan, for the given reason. If the cluster's log is shipped,
// Retain must be called with delta.Plan.Bases, as delta.PlanRetention does.
func (p *Plan) Retain(names []Name, reason string) {
	p.basesKnown = true
	p.retain(names, reason)
}

func (p *Plan) retain(names []Name, reason string) {
	named := func(c Candidate) bool { return slices.Contains(names, c.Name) }
	for _, c := range p.Remove {
		if named(c) {
			p.Keep = append(p.Keep, Kept{Candidate: c})
		}
	}
	p.Remove = slices.DeleteFunc(p.Remove, named)
	sort.Slice(p.Keep, func(i, j int) bool { return p.Keep[i].Name < p.Keep[j].Name })
	for i := range p.Keep {
		if k := &p.Keep[i]; named(k.Candidate) {
			k.Leaving = false
			k.reason(reason)
		}
	}
}

// refusal returns one *ShrinkError for each refused manager.
func (p *Plan) refusal() error {
	var all []error
	for _, e := range p.refused {
		all = append(all, e)
	}
	return errors.Join(all...)
}

// NewPlan decides which snapshots stay, separately for each manager of each
// cluster. These stay:
//
//   - those that the policy keeps, like restic's forget: the newest snapshot of each
//     hour, day, ISO week, month or year (UTC), and the oldest of all while the
//     policy asks for more periods than there are. Within counts back from the
//     newest verified snapshot, so that neither a clock that is ahead nor a
//     stop of the backups makes all of them old,
//   - the newest verified snapshot; if none is verified, the newest,
//   - protected snapshots, and those that the store has locked,
//   - snapshots more than 5 minutes in the future; they do not count for any
//     rule.
//
// The policy is applied separately to verified snapshots, to those with a bad
// marker, to the others, and to those of each signer and timeline. So forged snapshots
// never displace signed snapshots, and a rehearsal or an emptied swarm never displaces the real
// swarm. Forged markers can only end the protection of the newest verified snapshot.
//
// It may return ErrEmptyPolicy, an error for a malformed name or policy, or a
// *ShrinkError for each manager, unless policy.AllowShrink is set. With a
// *ShrinkError the plan is returned too, to be shown; Expire refuses it.
func NewPlan(policy Policy, candidates []Candidate, now time.Time) (*Plan, error) {
	return newPlan(policy, candidates, now, now)
}

// newPlan implements NewPlan. written is the time of the last write to the store, by the store's
// clock. No snapshot is newer than that, regardless of its name.
func newPlan(policy Policy, candidates []Candidate, now, written time.Time) (*Plan, error) {
	if err := policy.check(); err != nil {
		return nil, err
	}
	managers := map[string][]Kept{}
	for _, c := range candidates {
		if _, err := ParseName(string(c.Name)); err != nil {
			return nil, err
		}
		manager := c.Name.manager()
		managers[manager] = append(managers[manager], Kept{Candidate: c, Future: c.Name.Time().After(now.Add(maxClockSkew))})
	}
	p := &Plan{Keep: []Kept{}, Remove: []Candidate{}, Orphans: []Name{}}
	for _, manager := range slices.Sorted(maps.Keys(managers)) {
		addReasons(policy, managers[manager], now, written)
		if refused := p.add(managers[manager], policy.daysOf(managers[manager])); refused != nil && !policy.AllowShrink {
			p.refused = append(p.refused, refused)
		}
	}
	return p, p.refusal()
}

func addReasons(policy Policy, all []Kept, now, written time.Time) {
	sort.Slice(all, func(i, j int) bool { return all[i].Name > all[j].Name })
	kinds := map[kind][]*Kept{}
	var present []*Kept
	for i := range all {
		c := &all[i]
		if c.Future {
			c.reason("future")
			continue
		}
		present = append(present, c)
		kinds[c.kind()] = append(kinds[c.kind()], c)
	}
	for k, snapshots := range kinds {
		policy.apply(snapshots, earlier(newestFor(k, kinds), written))
	}
	keepNewest(kinds, present)
	for _, c := range present {
		if c.Protected {
			c.reason("protected")
		}
		if c.LockedUntil.After(now) {
			c.Leaving = len(c.Reasons) == 0
			c.reason("locked " + DescribeLock(c.LockedUntil))
		}
	}
}

// newestFor returns the reference time for the age of snapshots of one kind: the time of the same
// signer's newest verified snapshot, or else of the newest bad snapshot. Other snapshots come last,
// because a forged snapshot must not make the rest look old.
func newestFor(k kind, kinds map[kind][]*Kept) time.Time {
	for _, trust := range []trust{verified, bad, other} {
		newest := time.Time{}
		for of, snapshots := range kinds {
			if of.trust == trust && (k.trust == other || of.signer == k.signer) {
				newest = later(newest, snapshots[0].Name.Time())
			}
		}
		if !newest.IsZero() {
			return newest
		}
	}
	return time.Time{}
}

func keepNewest(kinds map[kind][]*Kept, present []*Kept) {
	none := true
	for k, snapshots := range kinds {
		if k.trust == verified {
			snapshots[0].reason("newest verified")
			none = false
		}
	}
	if none && len(present) > 0 {
		present[0].reason("newest as none is verified")
	}
}

func (k *Kept) reason(text string) { k.Reasons = append(k.Reasons, text) }

// kind groups the snapshots to which the policy is applied separately.
type kind struct {
	trust            trust
	signer, timeline string
}

type trust int

const (
	verified trust = iota
	bad
	other
)

func (c Candidate) kind() kind {
	switch {
	case c.Verified:
		return kind{verified, c.Signer, c.Timeline}
	case c.Bad:
		return kind{bad, c.Signer, c.Timeline}
	}
	return kind{trust: other}
}

// day is a day in UTC with snapshots of one kind.
type day struct {
	kind kind
	date string
}

func (c Candidate) day() day { return day{c.kind(), c.Name.Time().UTC().Format(time.DateOnly)} }

// daysOf returns the days for which a snapshot is kept. It returns no days if the policy has no
// daily or hourly rule, because such a policy is meant to thin out the days.
func (p Policy) daysOf(all []Kept) map[day]bool {
	days := map[day]bool{}
	keepsDays := p.Daily > 0 || p.Hourly > 0
	for _, c := range all {
		if keepsDays && len(c.Reasons) > 0 && !c.Leaving && !c.Future {
			days[c.day()] = true
		}
	}
	return days
}

// add adds one manager's snapshots to the plan, oldest first.
func (p *Plan) add(newestFirst []Kept, days map[day]bool) *ShrinkError {
	all, good := &tally{}, map[string]*tally{} // by signer
	for _, c := range slices.Backward(newestFirst) {
		kept := len(c.Reasons) > 0
		if kept {
			p.Keep = append(p.Keep, c)
		} else {
			p.Remove = append(p.Remove, c.Candidate)
		}
		if c.Future {
			continue
		}
		all.count(kept && !c.Leaving, days[c.day()])
		if c.Verified {
			if good[c.Signer] == nil {
				good[c.Signer] = &tally{}
			}
			good[c.Signer].count(kept && !c.Leaving, days[c.day()])
		}
	}
	name := newestFirst[0].Name
	for _, signer := range slices.Sorted(maps.Keys(good)) {
		if t := good[signer]; t.shrinks() {
			return &ShrinkError{name.Cluster(), name.Node(), t.keep, t.remove, true}
		}
	}
	if all.shrinks() {
		return &ShrinkError{name.Cluster(), name.Node(), all.keep, all.remove, false}
	}
	return nil
}

// tally counts snapshots. lost counts the removed snapshots from days for which none is kept.
type tally struct{ keep, remove, lost int }

func (t *tally) count(kept, dayStays bool) {
	switch {
	case kept:
		t.keep++
	case dayStays:
		t.remove++
	default:
		t.remove++
		t.lost++
	}
}

func (t *tally) shrinks() bool { return t.lost > t.keep }
