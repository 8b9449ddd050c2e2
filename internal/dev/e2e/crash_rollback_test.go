package e2e

import (
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRollbackOfWhatDoesNotStart rolls back a recovery after dockerd fails to start on the new
// directory. The start command simulates the failure, because the logs that crash dockerd differ
// between versions.
func TestRollbackOfWhatDoesNotStart(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{})
	acked := f.secrets("m1", "acked", 3)
	f.kill("m1")
	token := f.plan("m1", nil).Token
	refuse := fmt.Sprintf("ls -d %q.swarmdr-old-* >&2 && exit 1; exec \"$@\"", f.node("m1").SwarmDir())
	f.agents().startsBy("m1", refuse, func() {
		for range 2 {
			f.wantExit(7, ".swarmdr-old-"+token, "m1", "recover", "run", "--confirm", token)
		}
		f.wantPrinted("m1", []string{"recover", "rollback", "--confirm", token}, "rolled back at ")
	})
	f.wantSecrets("m1", acked)
}
