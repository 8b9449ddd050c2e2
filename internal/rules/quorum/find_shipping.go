package quorum

import (
	"fmt"
	"time"
)

// How much longer than the interval a write may wait for a store.
const (
	shippingWarning  = time.Minute
	shippingCritical = 15 * time.Minute
)

// Shipping is the state of the store that is furthest behind a manager's log.
type Shipping struct {
	Store string
	Every time.Duration
	// Unshipped is the age of the oldest write that it lacks, 0 without one.
	Unshipped time.Duration
	Error     string
}

// Status grades the delay.
func (s Shipping) Status() Status {
	switch late := s.Unshipped - s.Every; {
	case late > shippingCritical:
		return StatusCritical
	case late > shippingWarning:
		return StatusWarning
	}
	return StatusOK
}

// Sentence says how old the oldest unshipped write is, and why if that is known.
func (s Shipping) Sentence() string {
	age := formatDuration(s.Unshipped)
	switch {
	case s.Unshipped == 0:
		return "every write is shipped"
	case s.Unshipped < time.Minute:
		age = fmt.Sprintf("%.1f s", s.Unshipped.Seconds())
	}
	text := "the oldest unshipped write is " + age + " old"
	if s.Error != "" {
		text += ": " + s.Error
	}
	return text
}

// worstShipping returns nil if no manager ships its log.
func (v View) worstShipping() (worst *Shipping, manager string) {
	for _, m := range v.Voters {
		if m.Facts != nil && m.Facts.Shipping != nil && (worst == nil || m.Facts.Shipping.Unshipped > worst.Unshipped) {
			worst, manager = m.Facts.Shipping, m.name()
		}
	}
	return worst, manager
}

// findShipping makes one finding for all managers: they mostly wait for the same store.
func (v View) findShipping(f *findings) {
	if s, manager := v.worstShipping(); s != nil && s.Status() != StatusOK {
		f.add(s.Status(), CodeShipping, "", "the log of %s does not reach %s: %s", manager, s.Store, s.Sentence())
	}
}
