package manual_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookCertificatesExpired: the swarm was off until the certificates of the managers and w1 expired.
func runbookCertificatesExpired(t *testing.T) {
	r := newRunbook(t, "certificates-expired", "", lab.Options{Managers: 3, Workers: 1})
	r.Populate("m1")
	r.WaitFor("the tasks of the global service", func() bool {
		return strings.Count(r.Succeed("m1", "docker service ps --format '{{.CurrentState}}' web"), "Running") == 4
	})
	acked := r.Secrets("m1", "acked", 3)
	all := []string{"m1", "m2", "m3", "w1"}
	r.Kill(all...)
	r.Here = r.Newest()
	cluster := r.ClusterOf(r.Here)
	for _, name := range all {
		r.Date(name, cluster, time.Now().Add(-time.Minute)) // the CA is younger than an hour
	}
	others := r.Others(r.Here)
	r.Start(all...)
	symptom(r, r.Here, "docker node ls")
	symptom(r, others[0], "docker info")
	r.Words["LOST"], r.Words["MANAGERS"], r.Words["WORKER"] = strings.Join(others, ","), flags(r, others...), "w1"

	takeBack(r, recoverAlone(r, strings.Join(others, ","), 8)) // w1 cannot return with its certificate
	symptom(r, r.Here, "docker node ls")

	ended := r.At("Confirm the problem", "swarmdr quorum")
	ended.Code, ended.Said = 2, []string{"the certificate of " + r.Here + " expired"}
	r.At("What to do", "swarmdr recover plan").Said = []string{"renew the node certificate (expired"}
	run := r.At("What to do", "swarmdr recover run")
	run.Code, run.Said = 8, []string{"It has no task on w1"}
	token := r.At("What to do", "docker swarm join-token worker")
	r.At("What to do", "docker swarm leave").After = func() { join(r, "w1", token.Out) }
	r.At("What to do", "docker node rm").Before = func() {
		r.WaitFor("the old self of w1 is down, the new one ready", func() bool { return states(r, "w1") == "down ready" })
	}
	r.Follow()
	if got := states(r, "w1"); got != "ready" {
		t.Errorf("the nodes with the name w1 are %q", got)
	}
	wantManagers(r, r.Here)
	r.WantSecrets(r.Here, acked)
	r.WantReady(r.Here, "w1")
}

// recoverAlone recovers this manager without the others, so that none has joined,
// and returns the token.
func recoverAlone(r *e2e.Runbook, lost string, wantExit int) string {
	r.Helper()
	token := r.Plan(r.Here, []string{"--fenced", lost}).Token
	if out, stderr, code := r.Try(r.Here, "recover", "run", "--confirm", token, "--fenced", lost); code != wantExit {
		r.Fatalf("the recovery exits with %d, want %d:\n%s%s", code, wantExit, out, stderr)
	}
	return token
}

// takeBack follows the section "Roll back" of a recovery runbook.
func takeBack(r *e2e.Runbook, token string) {
	r.Helper()
	r.Words["TOKEN"] = token
	r.Follow("Roll back")
	delete(r.Words, "TOKEN")
}

// states returns the states of all nodes with this host name.
func states(r *e2e.Runbook, hostname string) string {
	r.Helper()
	var states []string
	for _, n := range r.Nodes(r.Here) {
		if n.Description.Hostname == hostname {
			states = append(states, string(n.Status.State))
		}
	}
	slices.Sort(states)
	return strings.Join(states, " ")
}

// join runs on a worker the join command that a manager printed.
func join(r *e2e.Runbook, worker, told string) {
	r.Helper()
	_, flags, found := strings.Cut(told, "docker swarm join ")
	if !found {
		r.Fatalf("no command in %s", told)
	}
	r.Succeed(worker, "docker swarm join "+strings.TrimSpace(flags))
}
