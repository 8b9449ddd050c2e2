package quorum

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/docs/runbooks"
)

func TestRunbooksExist(t *testing.T) {
	named := 0
	for _, code := range Codes() {
		name := TraitsOf(code).Runbook
		if name == "" {
			continue
		}
		named++
		if !slices.Contains(runbooks.Names(), name) {
			t.Errorf("%s: there is no runbook %s", code, name)
		}
	}
	if named < 20 {
		t.Errorf("%d codes name a runbook", named)
	}
}
