package recovery_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestWorkerJoinMeetsAClosedPort opens the port afterwards, and types the command that status prints.
func TestWorkerJoinMeetsAClosedPort(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Workers: 1})
	f.Leave("w1")
	f.WaitFor("w1 is down", func() bool { return !f.Ready("m1", "w1") })
	flags := []string{"--worker", "w1=" + f.Node("w1").DockerHost(), "--no-setup", "--skip-checks"}
	run := append([]string{"recover", "run", "--confirm", f.Plan("m1", flags).Token}, flags...)
	f.Filter("w1", "-A", "OUTPUT", "-p", "tcp", "--dport", "2377", "-j", "DROP")
	if out, _, code := f.Try("m1", run...); code != 8 || !strings.Contains(out, "w1 can reach port 2377/tcp of ") {
		t.Fatalf("exit code %d:\n%s", code, out)
	}
	f.WantExit(3, "planned without --promote w1", "m1", slices.Concat(run, []string{"--promote", "w1"})...)

	f.Filter("w1", "-F", "OUTPUT")
	out, _, _ := f.Try("m1", "status")
	first, _, _ := strings.Cut(out, "\n\n")
	_, command, found := strings.Cut(first, "To continue it: ")
	if !found {
		t.Fatalf("status does not begin with the recovery:\n%s", out)
	}
	f.Succeed("m1", command)
	f.WantReady("m1", "w1")
	if s := f.ReadStatus("m1"); s.Unfinished != nil || s.Reports("unfinished") {
		t.Errorf("status has an unfinished recovery:\n%s", s.Findings())
	}
}
