package labtest

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestSwarmsAreCounted(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Setenv(tier.Variable, tier.E2E.String())
	t.Setenv("TMPDIR", t.TempDir())
	t.Run("test", func(t *testing.T) {
		AwaitProcessors(t)
		t.Run("subtest", func(t *testing.T) {
			AwaitProcessors(t)
			if n := countSwarms(t); n != 1 {
				t.Errorf("%d swarms during the test, want 1", n)
			}
		})
	})
	if n := countSwarms(t); n != 0 {
		t.Errorf("%d swarms after the test", n)
	}
}
