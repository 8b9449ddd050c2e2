package cli

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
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
SERVICES
  unchecked on m2: volume pg (service queue)
  waits     service cache may start only where its data is
  waits     service queue starts when the run has found volume pg on m2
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
SERVICES
  missing   on m1: volume pg (service db)
  missing   on m1: path /srv/web (service web)
  HELD      service db does not start without volume pg on m1
  HELD      service db does not start without volume pg on m4
  STRANDED  the constraints of service app match only m4, and will match no node
  Copy the data before the run, or afterwards and then run ` + "`swarmdr services release SERVICE`.\n",
		},
	} {
		var b strings.Builder
		printServicePlan(&b, &c.plan, dataPlan{})
		if b.String() != c.want {
			t.Errorf("%s: printed\n%s\nwant\n%s", name, &b, c.want)
		}
	}
}

func TestPrintProblems(t *testing.T) {
	j := &recovery.Journal{}
	printed := func() string {
		var b strings.Builder
		printProblems(&b, j)
		return b.String()
	}
	if got := printed(); got != "" {
		t.Errorf("without problems: %q", got)
	}
	j.Problems = []recovery.Problem{{Service: "db", Reason: "It waits.", Remedy: "Copy it."}, {Node: "m2", Reason: "It is cut off.", Remedy: "Restart it."}}
	if got, want := printed(), "\nNEEDS ATTENTION\n  service db: It waits.\n    Copy it.\n  node m2: It is cut off.\n    Restart it.\n"; got != want {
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
