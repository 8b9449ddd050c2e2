package quorum

import (
	"cmp"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// How much longer than the interval a write may wait for a store.
const (
	shippingWarning  = time.Minute
	shippingCritical = 15 * time.Minute
)

// Shipping is how much of a manager's log a recovery from one store reaches.
type Shipping struct {
	Store string        `json:"store"`
	Every time.Duration `json:"every_ns"`
	// Index is the last entry that a recovery reaches, 0 if that is not known.
	Index uint64 `json:"index"`
	// Unshipped is the age of the oldest write that the store lacks, 0 without one.
	Unshipped time.Duration `json:"unshipped_ns"`
	Error     string        `json:"error,omitempty"`
	// Unverified means that Error is about what was uploaded before.
	Unverified bool `json:"unverified,omitempty"`
	// Displaced means that a recovery needs an explicit timeline.
	Displaced bool `json:"displaced,omitempty"`
}

// Status grades the delay and the state of the store.
func (s Shipping) Status() Status {
	switch {
	case s.Displaced:
		return StatusCritical
	case s.isUnverified():
		return max(s.delayStatus(), StatusWarning)
	}
	return s.delayStatus()
}

func (s Shipping) delayStatus() Status {
	late := s.Unshipped - s.Every
	switch {
	case late > shippingCritical:
		return StatusCritical
	case late > shippingWarning:
		return StatusWarning
	}
	return StatusOK
}

// isUnverified reports whether there is an error that will not show as a growing delay.
func (s Shipping) isUnverified() bool { return s.Unverified || (s.Error != "" && s.Unshipped == 0) }

// Worse returns whichever has the worse status, or else the longer delay. Either may be nil.
func (s *Shipping) Worse(other *Shipping) *Shipping {
	if s == nil || (other != nil && cmp.Or(cmp.Compare(other.Status(), s.Status()), cmp.Compare(other.Unshipped, s.Unshipped)) > 0) {
		return other
	}
	return s
}

// Sentence describes how far a recovery reaches, and what limits it, if known.
func (s Shipping) Sentence() string {
	switch {
	case s.isUnverified():
		return "a recovery may not reach the last write: " + s.Error
	case s.Displaced:
		return "recoverable only with --timeline, because the store has another live timeline"
	case s.Unshipped == 0:
		return "recoverable up to the last write"
	case s.Index == 0:
		return s.describeDelay()
	}
	return fmt.Sprintf("recoverable up to index %d; %s", s.Index, s.describeDelay())
}

func (s Shipping) describeDelay() string {
	age := units.DescribeAge(s.Unshipped)
	if s.Unshipped < time.Minute {
		age = units.Seconds(s.Unshipped)
	}
	return "the oldest unshipped write is " + age + " old" + reasonSuffix(s.Error)
}

// worstShipping returns nil if the log is not shipped.
func (v View) worstShipping() (worst *Shipping, manager string) {
	for _, m := range v.Voters {
		if m.Facts != nil && worst.Worse(m.Facts.Shipping) != worst {
			worst, manager = m.Facts.Shipping, m.name()
		}
	}
	for _, s := range v.Stores {
		if worst.Worse(s.Shipping) != worst {
			worst = s.Shipping
			manager = "this manager"
		}
	}
	return worst, manager
}

// findShipping makes one finding for all managers: they usually wait for the same store.
func (v View) findShipping(f *Findings) {
	s, manager := v.worstShipping()
	switch {
	case s == nil:
	case s.delayStatus() != StatusOK:
		f.Add(s.delayStatus(), CodeShipping, "", "the log of %s does not reach %s: %s", manager, s.Store, s.describeDelay()).Cause = s.Store
	case s.isUnverified():
		f.Add(StatusWarning, CodeUnverified, "", "a recovery from %s may not reach the last write of %s", s.Store, manager).Because(s.Error)
	}
}
