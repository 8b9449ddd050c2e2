package keys_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestExpired recovers a swarm that was off until its certificates expired, so that no manager works.
func TestExpired(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.OpenFirst, expireAndRecover, "rebuild", "force-new-cluster")
}

func expireAndRecover(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 2))
	f.Populate("m1")
	acked := f.Secrets("m1", "acked", 3)
	f.WaitFor("w1 and w2 run tasks", func() bool { return f.Tasks("w1") == 1 && f.Tasks("w2") == 1 })
	all := []string{"m1", "m2", "m3", "w1", "w2"}
	f.Kill(all...)
	survivor := f.Newest()
	others := f.Others(survivor)
	cluster := f.ClusterOf(survivor)
	flags := f.RecoverFlags(c, others)
	f.Date(survivor, cluster, time.Now().Add(91*24*time.Hour)) // so it becomes valid tomorrow
	f.WantExit(3, "the host's clock is behind", survivor, append([]string{"recover", "plan"}, flags...)...)

	until := time.Now().Add(-time.Minute) // the CA is younger than an hour
	for _, name := range []string{"m1", "m2", "m3", "w1"} {
		f.Date(name, cluster, until)
	}
	f.Start(all...)
	f.WantOff(survivor, c.Autolock)

	text := f.On(survivor, append([]string{"recover", "plan"}, flags...)...)
	if !strings.Contains(text, "renew the node certificate (expired") {
		t.Errorf("the plan says\n%s", text)
	}
	run := e2e.RecoverRun(f.Plan(survivor, flags).Token, flags)
	f.Start(others...)
	stop := f.RevivePanicked()
	f.WantProblems(survivor, run, "It has no task on w1") // its certificate has expired too
	stop()
	f.WantRecovered(survivor, acked)
	f.WantReady(survivor, "w2")
	f.WorkerAgain(survivor, "w1")
	f.On(survivor, run...)
	f.Kill(survivor)
	f.Start(survivor)
	unlocked(f, survivor, c.Autolock)
	f.WantManagers(survivor)
}

func unlocked(f *e2e.Fixture, name string, autolock bool) {
	f.Helper()
	if autolock {
		f.On(name, "key", "unlock")
	}
}
