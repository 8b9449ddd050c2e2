package manual_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookCACertificate has a rotation wait for a dead worker, and then runs a second rotation that
// completes.
func runbookCACertificate(t *testing.T) {
	r := newRunbook(t, "ca-certificate", "m1", lab.Options{Managers: 3, Workers: 1})
	backups(r)
	r.Words["WORKER"] = "w1"
	r.Kill("w1")
	mustShell(r, "docker swarm ca --rotate --detach")
	symptom(r, "m1", "swarmdr quorum")

	old := rootOf(r, "m1")
	r.At("Confirm the problem", "swarmdr quorum").Code = 1
	r.At("What to do", "docker swarm ca --rotate").Before = func() {
		r.WaitFor("the first rotation ends", func() bool { return rootOf(r, "m1") != old })
		old = rootOf(r, "m1")
	}
	r.Follow()
	r.WaitFor("each manager has the new CA", func() bool {
		return rootOf(r, "m1") != old && rootOf(r, "m2") == rootOf(r, "m1") && rootOf(r, "m3") == rootOf(r, "m1")
	})
}

func rootOf(r *e2e.Runbook, host string) string {
	r.Helper()
	out, _ := r.Shell(host, "cat "+r.Node(host).SwarmDir()+"/certificates/swarm-root-ca.crt")
	return strings.TrimSpace(out)
}
