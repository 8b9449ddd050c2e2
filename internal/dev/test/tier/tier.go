// Package tier decides which tests run. Each tier is a target of the Makefile, and
// includes the ones before it:
//
//	make unit    the tests that need no root and no installed program, and are fast
//	make test    each feature once; run it for every change
//	make e2e     every end-to-end test
//	make matrix  the same on each Docker Engine version, with and without autolock, killed at every step
//	make soak    hours under load; the target lists its tests
//
// A test outside the current tier is skipped, and names the target that runs it. A missing
// prerequisite is a failure in CI.
package tier

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"
)

// Tier is a set of tests. Tiers are ordered from the quickest to the slowest.
type Tier int

// The tiers.
const (
	Unit Tier = iota
	Quick
	E2E
	Matrix
	Soak
)

// Variable names the tier in the environment: "unit", "e2e", "matrix" or "soak". Without it
// the quick tests run, as with any `go test`.
const Variable = "SWARMDR_TIER"

var targets = []string{"unit", "test", "e2e", "matrix", "soak"}

// String returns the Makefile target.
func (t Tier) String() string { return targets[t] }

// Now returns the current tier. It panics if the environment names an unknown tier.
func Now() Tier {
	name := os.Getenv(Variable)
	if name == "" {
		return Quick
	}
	i := slices.Index(targets, name)
	if i < 0 {
		panic(fmt.Sprintf("%s is %q: want one of %q", Variable, name, targets))
	}
	return Tier(i)
}

// Need skips the test if the current tier is below minimum.
func Need(t testing.TB, minimum Tier) {
	t.Helper()
	if Now() < minimum {
		t.Skipf("`make %s` runs it", minimum)
	}
}

// Timeout is the timeout that keeps a waiting test from hanging. It is long enough for a very busy
// machine. Checks of speed belong in benchmarks.
const Timeout = 5 * time.Minute
