package volume

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestEarlierFailureLosesItsOutput(t *testing.T) {
	stored := map[string]string{"runs": `{"failures":{"db":{"at":"2026-12-01T00:00:00Z","error":"dump in db.1: the command exited with code 1: cat: \"a\\n SECRET\""}}}`}
	if got := workload.ParsePolicy(stored, workload.Policy{}.Created).Runs.Failures["db"].Error; got != "dump in db.1: the command exited with code 1" {
		t.Errorf("the failure is read as %q", got)
	}
	edited, err := workload.EditPolicy(stored, func(*workload.Policy) error { return nil })
	if err != nil || strings.Contains(edited["runs"], "SECRET") || !strings.Contains(edited["runs"], "code 1") {
		t.Errorf("the next edit stores %q, %v", edited, err)
	}
}
