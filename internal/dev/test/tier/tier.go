// Package tier decides which tests run. Each tier is a target of the Makefile, and
// holds the ones before it:
//
//	make test    each capability once: what every change is tested with
//	make e2e     every story
//	make matrix  every story on each engine, autolocked and open, killed at every step
//	make soak    hours under load; it names its tests itself
//
// A test that is not in a tier is skipped there, and says what runs it. What a test
// misses on a machine is a failure in CI.
package tier

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"
)

// Tier is one of them, the quickest first.
type Tier int

// The tiers.
const (
	Quick Tier = iota
	E2E
	Matrix
	Soak
)

// Variable names the tier in the environment: "e2e", "matrix" or "soak". Without it
// the quick tests run, as with any `go test`.
const Variable = "SWARMDR_TIER"

var targets = []string{"test", "e2e", "matrix", "soak"}

// String is the target of the Makefile.
func (t Tier) String() string { return targets[t] }

// Now is the tier that runs. It panics if the environment names none that there is.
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

// Need skips a test that only this tier and those behind it run.
func Need(t testing.TB, minimum Tier) {
	t.Helper()
	if Now() < minimum {
		t.Skipf("`make %s` runs it", minimum)
	}
}

// Patience bounds what a test waits for only lest it hangs: no machine is so busy that
// it would not do. What is about time is a benchmark.
const Patience = 5 * time.Minute

// Missing ends a test that needs what this machine does not have: it fails where CI is
// set in the environment, and is skipped elsewhere, loudly.
func Missing(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf("missing: %s", what)
	}
	t.Skipf("NOT TESTED, missing: %s", what)
}

// NeedRoot reports Missing unless the test runs as root.
func NeedRoot(t testing.TB) {
	t.Helper()
	if os.Getuid() != 0 {
		Missing(t, "root")
	}
}

// NeedCommands reports Missing unless the commands are installed.
func NeedCommands(t testing.TB, names ...string) {
	t.Helper()
	for _, n := range names {
		if _, err := exec.LookPath(n); err != nil {
			Missing(t, "the command "+n)
		}
	}
}
