package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookRehearsal has a drill schedule that has never run. The rehearsal's lab has its own directory,
// next to the test's lab.
func runbookRehearsal(t *testing.T) {
	r := newRunbook(t, "rehearsal", "m1", lab.Options{Managers: 1, Autolock: true})
	dir := r.labElsewhere()
	r.populate("m1")
	a := r.agents()
	a.write(r.node("m1").ConfigFile(), a.base["m1"]+"schedules:\n  - {name: drill, cron: '@yearly', run: [drill]}\n")
	r.words["KITFILE"] = filepath.Join(r.dir, "kit.txt")
	r.setUp("m1", "--store", r.store(), "--new-kit", r.words["KITFILE"])
	a.startAgent("m1")
	r.symptom("m1", "swarmdr quorum")

	r.words["LOST"] = "m1,m2"
	r.words["MANAGERS"] = fmt.Sprintf("--manager m1=unix://%s/m1/docker.sock --manager m2=unix://%s/m2/docker.sock", dir, dir)
	seen := r.at("What to do", "swarmdr lab exec m1 -- swarmdr quorum")
	seen.codes(0, 1, 0) // healthy, m2 partitioned, healthy again
	r.at("What to do", "swarmdr lab exec m3 -- swarmdr quorum").codes(2, 0, 0)
	r.at("What to do", "swarmdr lab exec m3 -- swarmdr runbook").said = []string{"# Quorum lost", "m1,m2"}
	r.at("What to do", "swarmdr lab exec m3 -- docker service ls").said = []string{"web"}
	last := r.at("Verify the result", "swarmdr quorum")
	last.code = 1 // a single manager
	last.before = func() {
		a.reportOf("m1", "the drill", func(h health.Report) bool { return h.Drill != nil && h.Drill.OK })
	}
	r.follow()
	if out, _ := r.shell("m1", "swarmdr quorum"); strings.Contains(out, "drill") {
		t.Errorf("a drill is still reported:\n%s", out)
	}
}

// codes sets the exit codes of a line that occurs several times.
func (n *note) codes(each ...int) {
	n.code = each[0]
	n.after = func() {
		if each = each[1:]; len(each) > 0 {
			n.code = each[0]
		}
	}
}

// labElsewhere makes the runbook's `swarmdr lab` use a test directory instead of the default, and
// returns that directory.
func (r *runbook) labElsewhere() string {
	r.Helper()
	dir := filepath.Join(filepath.Dir(r.lab.Dir()), "rehearsal")
	r.write(filepath.Join(r.dir, "swarmdr"), "#!/bin/sh\n"+
		"[ \"$1\" = lab ] || exec "+exe+" \"$@\"\n"+
		"verb=$2; shift 2\nexec "+exe+" lab $verb --dir "+dir+" \"$@\"\n")
	r.shell("m1", "chmod +x swarmdr")
	r.Cleanup(func() {
		if out, err := exec.Command(exe, "lab", "down", "--dir", dir).CombinedOutput(); err != nil {
			r.Errorf("lab down: %v\n%s", err, out)
		}
	})
	return dir
}
