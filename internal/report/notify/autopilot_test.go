package notify

import (
	"fmt"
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
		if got := s.change(r, Options{}.wants); len(got) != 1 || got[0].Title != want {
			t.Errorf("%+v, want %q", got, want)
		}
		r.At = r.At.Add(time.Minute)
	}
}

func TestEachFindingOfTheAutopilotIsReportedOnce(t *testing.T) {
	r := &health.Report{At: time.Unix(1_800_000_000, 0), Autopilot: &membership.Status{}}
	s, sent := State{}.clone(), 0
	for i := range 10 {
		r.Autopilot.Findings = []quorum.Finding{
			{Code: quorum.CodeReplaced, Status: quorum.StatusWarning, Subject: "m4", Text: fmt.Sprint("m4 does not join: error ", i)},
			{Code: quorum.CodeReplaced, Status: quorum.StatusOK, Subject: "m5", Text: "m5 was replaced"},
		}
		for _, text := range []string{
			"the agent of the manager m2 does not answer. Start it",
			"the agent of the manager m3 does not answer. Start it",
			fmt.Sprintf("it has waited too long, because m%d is unreachable. Fix that", i),
			fmt.Sprintf("a step keeps failing: promote w1: dial port:%d: refused", i),
			fmt.Sprintf("%d promotions failed within an hour", i),
		} {
			r.Autopilot.Findings = append(r.Autopilot.Findings, quorum.Finding{Code: quorum.CodeAutopilot, Text: "the autopilot needs help: " + text})
		}
		sent += len(s.change(r, Options{}.wants))
		r.At = r.At.Add(time.Minute)
		if want := min(i, 1) * 6; sent != want {
			t.Fatalf("%d messages after %d minutes, want %d", sent, i, want)
		}
	}
}

func TestAgentWithoutAutopilotReportsItsFindings(t *testing.T) {
	r := &health.Report{}
	r.Quorum.Findings = []quorum.Finding{{Code: quorum.CodeAutopilot, Text: "advice"}}
	if got := autopilotFindings(r); len(got) != 1 {
		t.Errorf("%+v, want the advice", got)
	}
}
