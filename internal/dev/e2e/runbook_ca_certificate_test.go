package e2e

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookCACertificate has a rotation wait for a dead worker, and then runs a second rotation that
// completes.
func runbookCACertificate(t *testing.T) {
	r := newRunbook(t, "ca-certificate", "m1", lab.Options{Managers: 3, Workers: 1})
	r.backups()
	r.words["WORKER"] = "w1"
	r.kill("w1")
	r.mustShell("docker swarm ca --rotate --detach")
	r.symptom("m1", "swarmdr quorum")

	old := r.rootOf("m1")
	r.at("Confirm the problem", "swarmdr quorum").code = 1
	r.at("What to do", "docker swarm ca --rotate").before = func() {
		r.waitFor("the first rotation ends", func() bool { return r.rootOf("m1") != old })
		old = r.rootOf("m1")
	}
	r.follow()
	r.waitFor("each manager has the new CA", func() bool {
		return r.rootOf("m1") != old && r.rootOf("m2") == r.rootOf("m1") && r.rootOf("m3") == r.rootOf("m1")
	})
}

func (r *runbook) rootOf(host string) string {
	r.Helper()
	out, _ := r.shell(host, "cat "+r.node(host).SwarmDir()+"/certificates/swarm-root-ca.crt")
	return strings.TrimSpace(out)
}
