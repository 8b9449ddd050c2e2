package e2e

import (
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// runbookBackupFailing has a bucket that is unreachable until the runbook diagnoses it, and a lease
// whose holder is dead.
func runbookBackupFailing(t *testing.T) {
	r := newRunbook(t, "backup-failing", "m1", lab.Options{Managers: 3, Autolock: true})
	s := r.s3("m1")
	r.configure("m1", fmt.Sprintf("stores: [{%s}]\nrecipients: [%s]\n", s.yaml, r.recipient))
	r.populate("m1")
	r.on("m1", "backup", "--mode", "hot")
	r.deadLease("m1")

	r.write(r.dir+"/journalctl", "#!/bin/sh\n") // the hosts of a lab have no journal
	r.shell("m1", "chmod +x journalctl")
	r.check(s.cable.Disable())
	r.symptom("m1", "swarmdr backup --mode hot")
	r.at("Confirm the problem", "swarmdr backup").code = 6
	check := r.at("What to do", "swarmdr store check")
	check.code, check.said = 6, []string{"reach"}
	check.after = func() {
		if check.code == 6 {
			r.check(s.cable.Enable())
			check.code, check.said = 0, nil
		}
	}
	r.at("What to do", "swarmdr snapshot drain").said = []string{s.url}
	r.at("What to do", "docker config inspect").said = []string{"m9"}
	r.setsUp()
	r.follow()
	var entries []struct{}
	r.decode(r.on("m1", "snapshot", "list", "-o", "json"), &entries)
	if len(entries) != 5 {
		t.Errorf("%d snapshots in the bucket, want the first, two from the spool, one from setup, and the last", len(entries))
	}
}

// deadLease takes the lease for a nonexistent host, and never renews it.
func (r *runbook) deadLease(host string) {
	r.Helper()
	c, err := engine.Connect(r.node(host).DockerHost(), engine.Options{})
	r.check(err)
	defer c.Close()
	_, err = lease.Acquire(r.Context(), c, lease.Options{Owner: "dead", Host: "m9", Purpose: "a backup"})
	r.check(err)
}
