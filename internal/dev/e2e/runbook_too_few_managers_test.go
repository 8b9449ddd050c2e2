package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookTooFewManagers makes three managers of two, and goes back.
func runbookTooFewManagers(t *testing.T) {
	r := newRunbook(t, "too-few-managers", "m1", lab.Options{Managers: 2, Workers: 1})
	r.words["WORKER"] = "w1"
	r.symptom("m1", "swarmdr quorum")
	r.at("Be sure", "swarmdr quorum").code = 1
	r.at("See that it worked", "swarmdr quorum").said = []string{"you can lose 1 more manager"}
	r.follow()
	r.notes = nil
	r.follow("To go back")
	r.wantReachable("m1", 2)
}
