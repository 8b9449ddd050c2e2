package systemd_test

import (
	"testing"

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
	s.setUpFirst(t, "")
	s.setUpOthers(t, "")
	worker.follow(t, "systemctl disable --now swarmdr")
	manager.follow(t, "swarmdr volume policy --exclude image:127.0.0.1/postgres",
		"docker service create --detach --no-resolve-image --name files --label swarmdr.backup=true --constraint node.hostname==w1 "+
			"--network host --mount src=files,dst=/data 127.0.0.1/postgres sleep infinity")
	worker.await(t, "the task runs", "docker ps --quiet | grep .")

	const status = "swarmdr status | tr -s ' \\n' ' ' | grep "
	for _, c := range []struct {
		host   agentHost
		advice string
	}{{manager, "'Run `swarmdr setup` again'"}, {worker, "'Run `swarmdr setup` on w1'"}} {
		manager.await(t, "status gives the advice", status+c.advice)
		c.host.follow(t, "swarmdr setup")
		manager.await(t, "the finding ends", "! "+status+c.advice)
	}
	manager.follow(t, "swarmdr agent run volumes", "swarmdr agent run hot")
	manager.await(t, "status is green", "swarmdr status")
	manager.follow(t, status+"'last backup of files: '")
}
