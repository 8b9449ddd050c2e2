package notify

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestAutopilotIsReportedOnce(t *testing.T) {
	at := time.Unix(1_800_000_000, 0)
	r := &health.Report{At: at, Local: health.Local{Hostname: "m1"}, Autopilot: &membership.Status{
		Findings: []quorum.Finding{{Code: quorum.CodeSpare, Text: "unfit"}, {Code: quorum.CodeAutopilot, Text: "advice"}},
		Journal: membership.Journal{Events: []membership.Event{
			{Step: membership.Step{Text: "restart w1"}, At: at, By: "m2", Outcome: membership.Done},
			{Step: membership.Step{Text: "demote m3"}, At: at, By: "m1", Outcome: membership.Interrupted},
			{Step: membership.Step{Text: "promote w1"}, At: at, By: "m1", Outcome: membership.Begun},
		}},
	}}
	var s State
	for _, want := range []string{"swarmdr m1: autopilot: interrupted: demote m3", "swarmdr m1: advice"} {
		s = s.clone() // as after a restart
		if got := s.change(r); len(got) != 1 || got[0].Title != want {
			t.Errorf("%+v, want %q", got, want)
		}
		r.At = r.At.Add(time.Minute)
	}
}
