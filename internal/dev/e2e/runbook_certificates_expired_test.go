package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookCertificatesExpired: the swarm was off until the certificates of the managers and w1 expired.
func runbookCertificatesExpired(t *testing.T) {
	r := newRunbook(t, "certificates-expired", "", lab.Options{Managers: 3, Workers: 1})
	r.populate("m1")
	acked := r.secrets("m1", "acked", 3)
	all := []string{"m1", "m2", "m3", "w1"}
	r.kill(all...)
	r.here = r.newest()
	cluster := r.clusterOf(r.here)
	for _, name := range all {
		r.date(name, cluster, time.Now().Add(-time.Minute)) // the CA is younger than an hour
	}
	others := r.others(r.here)
	r.start(all...)
	r.symptom(r.here, "docker node ls")
	r.symptom(others[0], "docker info")
	r.words["LOST"], r.words["MANAGERS"], r.words["WORKER"] = strings.Join(others, ","), r.flags(others...), "w1"

	r.takeBack(r.recoverAlone(strings.Join(others, ",")))
	r.symptom(r.here, "docker node ls")

	ended := r.at("Confirm the problem", "swarmdr quorum")
	ended.code, ended.said = 2, []string{"the certificate of " + r.here + " expired"}
	r.at("What to do", "swarmdr recover plan").said = []string{"renew the node certificate (expired"}
	token := r.at("What to do", "docker swarm join-token worker")
	r.at("What to do", "docker swarm leave").after = func() { r.join("w1", token.out) }
	r.at("What to do", "docker node rm").before = func() {
		r.waitFor("the old self of w1 is down, the new one ready", func() bool { return r.states("w1") == "down ready" })
	}
	r.follow()
	if got := r.states("w1"); got != "ready" {
		t.Errorf("the nodes with the name w1 are %q", got)
	}
	r.wantManagers(r.here)
	r.wantSecrets(r.here, acked)
	r.wantReady(r.here, "w1")
}

// recoverAlone recovers this manager without the others, so that none has joined,
// and returns the token.
func (r *runbook) recoverAlone(lost string) string {
	r.Helper()
	token := r.plan(r.here, []string{"--fenced", lost}).Token
	r.on(r.here, "recover", "run", "--confirm", token, "--fenced", lost)
	return token
}

// takeBack follows the section "Roll back" of a recovery runbook.
func (r *runbook) takeBack(token string) {
	r.Helper()
	r.words["TOKEN"] = token
	r.follow("Roll back")
	delete(r.words, "TOKEN")
}

// states returns the states of all nodes with this host name.
func (r *runbook) states(hostname string) string {
	r.Helper()
	var states []string
	for _, n := range r.nodes(r.here) {
		if n.Description.Hostname == hostname {
			states = append(states, string(n.Status.State))
		}
	}
	slices.Sort(states)
	return strings.Join(states, " ")
}

// join runs on a worker the join command that a manager printed.
func (r *runbook) join(worker, told string) {
	r.Helper()
	_, flags, found := strings.Cut(told, "docker swarm join ")
	if !found {
		r.Fatalf("no command in %s", told)
	}
	r.succeed(worker, "docker swarm join "+strings.TrimSpace(flags))
}
