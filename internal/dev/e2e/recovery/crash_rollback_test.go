package recovery_test

import (
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRollbackOfWhatDoesNotStart rolls back a recovery after dockerd fails to start on the new
// directory. The start command simulates the failure, because the logs that crash dockerd differ
// between versions.
func TestRollbackOfWhatDoesNotStart(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{})
	acked := f.Secrets("m1", "acked", 3)
	f.Kill("m1")
	token := f.Plan("m1", nil).Token
	refuse := fmt.Sprintf("ls -d %q.swarmdr-old-* >&2 && exit 1; exec \"$@\"", f.Node("m1").SwarmDir())
	startsBy(f.Agents(), "m1", refuse, func() {
		for range 2 {
			f.WantExit(7, ".swarmdr-old-"+token, "m1", "recover", "run", "--confirm", token)
		}
		f.WantPrinted("m1", []string{"recover", "rollback", "--confirm", token}, "rolled back at ")
	})
	f.WantSecrets("m1", acked)
}
