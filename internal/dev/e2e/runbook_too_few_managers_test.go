package e2e

import (
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookTooFewManagers grows the swarm from two managers to three, and reverts that.
func runbookTooFewManagers(t *testing.T) {
	r := newRunbook(t, "too-few-managers", "m1", lab.Options{Managers: 2, Workers: 1})
	r.words["WORKER"] = "w1"
	r.symptom("m1", "swarmdr quorum")
	r.at("Confirm the problem", "swarmdr quorum").code = 1
	r.at("Verify the result", "swarmdr quorum").said = []string{"you can lose 1 more manager"}
	a, setup := r.agents(), r.setsUp()
	setup.before = func() {
		r.wantManagers("m1")
		r.setUp("m1", "--store", r.store(), "--new-kit", r.dir+"/kit.txt")
		a.startAgent("m1")
		a.reportOf("m1", "the new manager", func(r health.Report) bool { return r.Quorum.Voters == 3 })
	}
	setup.after, setup.said = func() { a.endAgent("m1", syscall.SIGTERM) }, []string{"copied from the agent on m1"}
	r.follow()
	r.notes = nil
	r.follow("Roll back")
	r.wantReachable("m1", 2)
}
