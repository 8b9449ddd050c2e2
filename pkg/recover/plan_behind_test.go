package recover

import (
	"errors"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// For each unreachable manager, the plan lists the writes that may exist only in its log.
func TestLossOfUnreachableLogs(t *testing.T) {
	e, o := parseCase(t, `plan fenced=m1 fenced=m2 fenced=m4 behind=m2
survivor m3
peer m1 silent
peer m2 silent
peer m4 silent
peer m5 silent
manager m5 inactive
log m2 4 103
log m4 4 100`)
	p, err := NewPlan(e, o)
	require.NoError(t, err)
	want := map[string]string{
		"m1": "any writes that only this manager has (its log position is unknown)",
		"m2": "its log, 3 entries ahead",
		"m5": "any writes that only this manager has (its log position is unknown)", // an empty host shows nothing about the old one
	}
	for _, f := range p.Fences {
		if f.Lost != want[f.Name] {
			t.Errorf("the loss for %s is %q", f.Name, f.Lost)
		}
	}
}

// If a log position was not reported, the error gives the reason.
func TestWhyALogIsNotKnown(t *testing.T) {
	e, o := parseCase(t, `plan fenced=m1 fenced=m4 fenced=m5
survivor m2
peer m1 silent
peer m3 alive
peer m4 silent
peer m5 silent
manager m3 pending`)
	e.Managers[0].LogError = "ssh://m3: swarmdr is not installed there"
	for i := range e.Peers {
		if e.Peers[i].Hostname == "m3" {
			e.Peers[i].AgentError = "no agent answers"
		}
	}
	_, err := NewPlan(e, o)
	if !errors.Is(err, ErrLogPositionUnknown) || !strings.HasSuffix(err.Error(), ": m3 (ssh://m3: swarmdr is not installed there; its agent: no agent answers)") {
		t.Errorf("got %v", err)
	}
}
