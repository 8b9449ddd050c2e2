package systemd_test

import (
	"regexp"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAdviceToSetUp follows the findings about data that name `swarmdr setup`, which needs systemd.
func TestAdviceToSetUp(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	r := startRack(t, 1)
	r.addWorker(t)
	s := newDataRig(t, r)
	s.db, s.files = 1, 1
	s.install(t)
	manager, worker := r.hosts[0], r.hosts[1]
	s.setUpFirst(t, " --volumes labels")
	s.setUpOthers(t, "")
	worker.follow(t, "systemctl disable --now swarmdr")
	manager.follow(t, "swarmdr volume policy --exclude image:127.0.0.1/postgres",
		"docker service create --detach --no-resolve-image --name files --label swarmdr.backup=true --constraint node.hostname==w1 "+
			"--network host --mount src=files,dst=/data 127.0.0.1/postgres sleep infinity")
	worker.await(t, "the task runs", "docker ps --quiet | grep .")

	for _, c := range []struct {
		host   agentHost
		advice string
	}{{manager, "Run `swarmdr setup` again"}, {worker, "w1 cannot back up its data: .* on w1, .*run `swarmdr setup"}} {
		hasAdvice := regexp.MustCompile(c.advice).MatchString
		manager.awaitStatus(t, "status gives the advice", func(s e2e.Status) bool { return hasAdvice(s.Findings()) })
		c.host.follow(t, "swarmdr setup")
		manager.awaitStatus(t, "the finding ends", func(s e2e.Status) bool { return !hasAdvice(s.Findings()) })
	}
	manager.follow(t, "swarmdr agent run volumes", "swarmdr agent run hot")
	if all := manager.awaitStatus(t, "status is green", e2e.Status.IsGreen).Data.All(); len(all) != 1 || all[0].At.IsZero() {
		t.Errorf("status has no backup of the service: %+v", all)
	}
}
