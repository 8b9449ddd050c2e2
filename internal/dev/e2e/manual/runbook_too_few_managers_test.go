package manual_test

import (
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookTooFewManagers grows the swarm from two managers to three, and reverts that.
func runbookTooFewManagers(t *testing.T) {
	r := newRunbook(t, "too-few-managers", "m1", lab.Options{Managers: 2, Workers: 1})
	r.Words["WORKER"] = "w1"
	symptom(r, "m1", "swarmdr quorum")
	r.At("Confirm the problem", "swarmdr quorum").Code = 1
	r.At("Verify the result", "swarmdr quorum").Said = []string{"you can lose 1 more manager"}
	a, setup := r.Agents(), setsUp(r)
	setup.Before = func() {
		wantManagers(r, "m1")
		r.SetUp("m1", "--store", r.Store(), "--new-kit", r.Dir+"/kit.txt")
		a.StartAgent("m1")
		a.ReportOf("m1", "the new manager", func(r health.Report) bool { return r.Quorum.Voters == 3 })
	}
	setup.After, setup.Said = func() { a.EndAgent("m1", syscall.SIGTERM) }, []string{"copied from the agent on m1"}
	r.Follow()
	r.Notes = nil
	r.Follow("Roll back")
	wantReachable(r, "m1", 2)
}
