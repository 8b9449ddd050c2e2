package manual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookDiskFull has a dangling image on the full disk, and a local store with one snapshot more than
// the retention keeps.
func runbookDiskFull(t *testing.T) {
	r := newRunbook(t, "disk-full", "", lab.Options{Managers: 3, Autolock: true})
	r.Here = r.Leader()
	full := r.Others(r.Here)[0]
	r.Populate(r.Here)
	r.OntoTmpfs(full, "300m")
	wantManagers(r, r.Here)
	nameless(r, full)
	backups(r)
	configure(r, full, "retention: {last: 1}\n")
	r.On(full, "backup", "--mode", "hot")
	r.On(full, "backup", "--mode", "hot")
	filler := filepath.Join(r.Node(full).DataRoot(), "filler")
	r.Fill(filler)
	for range 10 { // most of a segment of the log, which has 64 MB
		r.Churn(r.Here)
	}
	r.WaitFor(full+" is unreachable", func() bool {
		r.Churn(r.Here)
		out, _, _ := r.Try(r.Here, "quorum", "-o", "json")
		return strings.Contains(out, `"reachable": 2`)
	})
	r.Words["MANAGER"] = full
	symptom(r, r.Here, "docker node ls")
	symptom(r, full, "cat "+r.Node(full).LogFile())
	r.At("Confirm the problem", "swarmdr quorum").Code = 1
	status := r.At("Confirm the problem", "swarmdr status")
	status.Code, status.Said = 2, []string{"MB: " + filler}
	r.At("What to do", "docker image prune").Said = []string{"Total reclaimed space: 10"}
	r.At("What to do", "swarmdr snapshot expire --delete").Said = []string{"Removed 1 snapshot "}
	r.At("What to do", "swarmdr snapshot expire").Said = []string{"Would remove 1 snapshot and 0 orphaned objects, and keep 1 snapshot"}
	r.At("What to do", "systemctl").Before = func() { r.Check(os.Remove(filler)) }
	r.Follow()
	wantManagers(r, r.Here)
}

// nameless creates a dangling image of 10 MB.
func nameless(r *e2e.Runbook, node string) {
	r.Helper()
	line := "head -c 10000000 /dev/urandom > blob && tar c blob | docker import -"
	r.Succeed(node, line)
}
