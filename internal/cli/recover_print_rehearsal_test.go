package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The plan is derived from one without shares.
func TestPlanScreenOfRehearsal(t *testing.T) {
	r := readRecovery(t, "only-server")
	v := planScreen{planReport: r.Plan, flags: r.Flags + " --no-setup"}
	v.Steps = slices.DeleteFunc(v.Steps, func(s recovery.Step) bool { return s.Kind == recovery.StepSetUp })
	v.Services.Shares = recovery.ShareChecks{{Service: "shop_web", Data: workload.Data{Kind: workload.Volume, Source: "media"}, State: workload.Unchecked}}
	v.rehearsal = &rehearsalWarning{drillCommand: "swarmdr drill --services --pull" + r.Flags, writers: []workload.ShareWriter{
		{Service: "shop_cron", Storage: "/mnt/nas", IsShared: true, IsStopped: true},
		{Service: "shop_db", Storage: "/mnt/nas", IsShared: true},
		{Service: "shop_web", Storage: "/mnt/nas", IsShared: true},
		{Service: "shop_web", Storage: "nfs volume media", IsShared: true},
		{Service: "shop_web", Storage: "/srv/cache"},
	}}
	checkRecoveryScreen(t, "plan-rehearsal", r.Time, v.print)

	for i := range 300 {
		name := fmt.Sprintf("site%03d", i)
		v.rehearsal.writers = append(v.rehearsal.writers, workload.ShareWriter{Service: name, Storage: "/mnt/" + name, IsShared: i%2 == 0})
	}
	v.Services.Shares[0].State = workload.Empty
	v.Services.Shares[0].Started = r.Time.Add(-time.Hour)
	v.offersRun = true
	checkRecoveryScreen(t, "plan-rehearsal-300", r.Time, v.print)
	if out := pipedPlan(t, v, true); !strings.Contains(out, "- site298 will write to shared storage: /mnt/site298.") {
		t.Errorf("--verbose omits a service:\n%s", out)
	}

	v.Services = nil
	if out := pipedPlan(t, v, false); !strings.Contains(out, "Any service may write to a share") {
		t.Errorf("unreadable services cause no warning:\n%s", out)
	}
}

func TestDrillCommandOfPlan(t *testing.T) {
	for given, want := range map[string]string{
		"--no-setup --kit k --fenced m1 --unlock-key-file u": "--kit k --unlock-key-file u",
		"--snapshot latest --store file:///s -i id":          "--snapshot latest --store file:///s --identity id",
		"--no-setup": "--kit KITFILE",
	} {
		s := &terminal.Streams{}
		c := newRecoverPlanCommand(s)
		require.NoError(t, c.ParseFlags(strings.Fields(given)))
		if got := drillCommandFor(c, s); got != "swarmdr drill --services --pull "+want {
			t.Errorf("%s: got %s", given, got)
		}
	}
}
