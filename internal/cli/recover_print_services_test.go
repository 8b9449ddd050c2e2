package cli

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestPrintServicePlan(t *testing.T) {
	pg := workload.Data{Kind: workload.Volume, Source: "pg"}
	home := func(name string) []workload.Home {
		return []workload.Home{{NodeID: "id-" + name, Hostname: name, Data: []workload.Data{pg}}}
	}
	waiting := []workload.Guard{{Service: "cache", Present: home("m3")}, {Service: "queue", Hold: workload.Hold{Missing: home("m2")}}}
	unchecked := recovery.HostNeeds{NodeID: "id-m2", Name: "m2", Unchecked: []workload.Requirement{{Service: "queue", Data: pg}}}
	for name, c := range map[string]struct {
		plan recovery.Plan
		want string
	}{
		"no services":    {},
		"nothing to say": {plan: recovery.Plan{Services: &recovery.ServicePlan{}}},
		"nothing to copy": {
			recovery.Plan{Services: &recovery.ServicePlan{Guards: waiting}, Evidence: recovery.Evidence{Hosts: []recovery.HostNeeds{unchecked}}}, `
Unchecked  on m2: volume pg (service queue)
Waits      service cache may start only where its data is
           service queue starts when the run has found volume pg on m2
`,
		},
		"missing data": {
			recovery.Plan{
				Services: &recovery.ServicePlan{
					Guards:   []workload.Guard{{Service: "db", Hold: workload.Hold{Missing: append(home("m1"), home("m4")...)}}},
					Stranded: []workload.Affected{{Service: "app", Nodes: []string{"m4"}}},
				},
				Evidence: recovery.Evidence{Hosts: []recovery.HostNeeds{{NodeID: "id-m1", Name: "m1", Missing: []workload.Requirement{
					{Service: "db", Data: pg}, {Service: "web", Data: workload.Data{Kind: workload.Bind, Source: "/srv/web"}},
				}}}},
			}, `
Missing    on m1: volume pg (service db)
           on m1: path /srv/web (service web)
Held       service db does not start without volume pg on m1.
           service db does not start without volume pg on m4.
           Copy the data before the run, or copy it later and use ` + "`swarmdr services release`" + `.
Stranded   the constraints of service app match only m4, and will match no node
`,
		},
	} {
		b := sheet{verbose: true}
		planScreen{planReport: planReport{Plan: &c.plan}}.printServices(&b)
		if b.String() != strings.TrimPrefix(c.want, "\n") {
			t.Errorf("%s: printed\n%s\nwant\n%s", name, &b, c.want)
		}
	}
}

func TestLogLossOfACopiedDisk(t *testing.T) {
	p := readRecovery(t, "quorum").Plan.Plan
	p.Fences = []recovery.Fence{{Name: "m1", Lost: "any writes"}}
	const want = "Any changes to the swarm that reached the old m1 but not this host."
	if got := strings.Join(summarizeLogLoss(p), "\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestResultsOnStderrHaveNoColours(t *testing.T) {
	var b strings.Builder
	s := &terminal.Streams{Err: &b, Screen: terminal.Screen{Columns: 80, Colour: true}}
	r := readRecovery(t, "run-incomplete")
	require.NoError(t, printJournal(onStderr(s.Safe()), r.Journal, "", journalFormat{}))
	if got := b.String(); strings.Contains(got, `\u001b`) || !strings.Contains(got, "warning") {
		t.Errorf("printed %q", got)
	}
}

func TestPrintProblems(t *testing.T) {
	j := &recovery.Journal{}
	printed := func() string {
		var b strings.Builder
		require.NoError(t, printJournal(&terminal.Streams{Out: &b}, j, "", journalFormat{}))
		_, problems, _ := strings.Cut(b.String(), "Problem    ")
		return problems
	}
	if got := printed(); got != "" {
		t.Errorf("without problems: %q", got)
	}
	for _, name := range []string{"a", "b", "c"} {
		j.Problems = append(j.Problems, recovery.Problem{Service: name, Reason: "It waits.", Remedy: "Run `copy " + name + "`."})
	}
	j.Problems = append(j.Problems, recovery.Problem{Node: "m2", Reason: "It is cut off.", Remedy: "Restart it."})
	const want = "Each of the services a, b and c waits.\nTo do      Run `copy SERVICE`.\n\nProblem    node m2: It is cut off.\nTo do      Restart it.\n"
	if got := printed(); got != want {
		t.Errorf("printed\n%s\nwant\n%s", got, want)
	}
	j.Problems[0].Reason = "A node chose this error.\x1b[2J"
	if got := printed(); strings.Contains(got, "\x1b") {
		t.Errorf("printed %q", got)
	}
	j.Undo = &recovery.Undoing{}
	if got := printed(); got != "" {
		t.Errorf("after a rollback: %q", got)
	}
}
