package config

import (
	"cmp"
	"time"
)

// Shipping sends the raft log to the stores as it is written.
type Shipping struct {
	// Every enables shipping. It is the minimum time between two uploads to a store, 100ms
	// to 1h, and roughly the window of changes that is lost if all managers are lost (the
	// RPO).
	Every Duration `yaml:"every" example:"1s"`
	// Keep is how far back `snapshot expire` keeps the log for point-in-time recovery;
	// default: 30d.
	Keep Duration `yaml:"keep" example:"30d"`
}

// ShippingRange describes the range that ValidEvery accepts.
const ShippingRange = "100ms to 1h"

// ValidEvery reports whether the log can be shipped at that interval.
func (s Shipping) ValidEvery() bool {
	return s.Every >= Duration(100*time.Millisecond) && s.Every <= Duration(time.Hour)
}

func (s Shipping) check(addProblem func(field, text string)) {
	if s.Every != 0 && !s.ValidEvery() {
		addProblem("shipping.every", "expected "+ShippingRange)
	}
}

// KeepOrDefault returns Keep, or its default.
func (s Shipping) KeepOrDefault() time.Duration {
	return cmp.Or(time.Duration(s.Keep), 30*24*time.Hour)
}
