package manual_test

import (
	"fmt"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// setsUp is the note for `swarmdr setup`, which cannot start an agent without systemd.
func setsUp(r *e2e.Runbook) *e2e.Note {
	n := r.At("What to do", "swarmdr setup")
	n.Flags = " --no-agent"
	return n
}

// WantManagers waits until the three managers are reachable and have a quorum.
func wantManagers(r *e2e.Runbook, node string) {
	r.Helper()
	wantReachable(r, node, 3)
}

func wantReachable(r *e2e.Runbook, node string, managers int) {
	r.Helper()
	r.WaitFor(fmt.Sprintf("%d managers are reachable", managers), func() bool {
		var q health.Quorum
		out, _, _ := r.Try(node, "quorum", "-o", "json")
		r.Decode(out, &q)
		return q.HasQuorum && q.Voters == managers && q.Reachable == managers
	})
}
