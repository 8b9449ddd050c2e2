package require

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// Eventually calls try until it returns nil. It fails the test after tier.Patience.
func Eventually(t testing.TB, what string, try func() error) {
	t.Helper()
	deadline := time.Now().Add(tier.Patience)
	for {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: not within %v: %v", what, tier.Patience, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
