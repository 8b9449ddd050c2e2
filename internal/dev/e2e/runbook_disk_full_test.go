package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookDiskFull has a dangling image on the full disk, and a local store with one snapshot more than
// the retention keeps.
func runbookDiskFull(t *testing.T) {
	r := newRunbook(t, "disk-full", "", lab.Options{Managers: 3, Autolock: true})
	r.here = r.leader()
	full := r.others(r.here)[0]
	r.populate(r.here)
	r.ontoTmpfs(full, "300m")
	r.wantManagers(r.here)
	r.nameless(full)
	r.backups()
	r.configure(full, "retention: {last: 1}\n")
	r.on(full, "backup", "--mode", "hot")
	r.on(full, "backup", "--mode", "hot")
	filler := filepath.Join(r.node(full).DataRoot(), "filler")
	r.fill(filler)
	for range 10 { // most of a segment of the log, which has 64 MB
		r.churn(r.here)
	}
	r.waitFor(full+" is unreachable", func() bool {
		r.churn(r.here)
		out, _, _ := r.try(r.here, "quorum", "-o", "json")
		return strings.Contains(out, `"reachable": 2`)
	})
	r.words["MANAGER"] = full
	r.symptom(r.here, "docker node ls")
	r.symptom(full, "cat "+r.node(full).LogFile())
	r.at("Confirm the problem", "swarmdr quorum").code = 1
	status := r.at("Confirm the problem", "swarmdr status")
	status.code, status.said = 2, []string{"MB: " + filler}
	r.at("What to do", "docker image prune").said = []string{"Total reclaimed space: 10"}
	r.at("What to do", "swarmdr snapshot expire --delete").said = []string{"Removed 1 snapshot "}
	r.at("What to do", "swarmdr snapshot expire").said = []string{"Would remove 1 snapshot and 0 orphaned objects, and keep 1 snapshot"}
	r.at("What to do", "systemctl").before = func() { r.check(os.Remove(filler)) }
	r.follow()
	r.wantManagers(r.here)
}

// nameless creates a dangling image of 10 MB.
func (r *runbook) nameless(node string) {
	r.Helper()
	line := "head -c 10000000 /dev/urandom > blob && tar c blob | docker import -"
	r.succeed(node, line)
}
