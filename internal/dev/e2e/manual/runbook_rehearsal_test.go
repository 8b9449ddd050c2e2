package manual_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookRehearsal has a drill schedule that has never run. The rehearsal's lab has its own directory,
// next to the test's lab.
func runbookRehearsal(t *testing.T) {
	r := newRunbook(t, "rehearsal", "m1", lab.Options{Managers: 1, Autolock: true})
	dir := labElsewhere(r)
	r.Populate("m1")
	a := r.Agents()
	a.Write(r.Node("m1").ConfigFile(), a.Base["m1"]+"schedules:\n  - {name: drill, cron: '@yearly', run: [drill]}\n")
	r.Words["KITFILE"] = filepath.Join(r.Dir, "kit.txt")
	r.SetUp("m1", "--store", r.Store(), "--new-kit", r.Words["KITFILE"])
	a.StartAgent("m1")
	symptom(r, "m1", "swarmdr quorum")

	r.Words["LOST"] = "m1,m2"
	r.Words["MANAGERS"] = fmt.Sprintf("--manager m1=unix://%s/m1/docker.sock --manager m2=unix://%s/m2/docker.sock", dir, dir)
	seen := r.At("What to do", "swarmdr lab exec m1 -- swarmdr quorum")
	codes(seen, 0, 1, 0) // healthy, m2 partitioned, healthy again
	codes(r.At("What to do", "swarmdr lab exec m3 -- swarmdr quorum"), 2, 0, 0)
	r.At("What to do", "swarmdr lab exec m3 -- swarmdr runbook").Said = []string{"# Quorum lost", "m1,m2"}
	r.At("What to do", "swarmdr lab exec m3 -- docker service ls").Said = []string{"web"}
	last := r.At("Verify the result", "swarmdr quorum")
	last.Code = 1 // a single manager
	last.Before = func() {
		a.ReportOf("m1", "the drill", func(h health.Report) bool { return h.Drill != nil && h.Drill.OK })
	}
	r.Follow()
	if out, _ := r.Shell("m1", "swarmdr quorum"); strings.Contains(out, "drill") {
		t.Errorf("a drill is still reported:\n%s", out)
	}
}

// codes sets the exit codes of a line that occurs several times.
func codes(n *e2e.Note, each ...int) {
	n.Code = each[0]
	n.After = func() {
		if each = each[1:]; len(each) > 0 {
			n.Code = each[0]
		}
	}
}

// labElsewhere makes the runbook's `swarmdr lab` use a test directory instead of the default, and
// returns that directory.
func labElsewhere(r *e2e.Runbook) string {
	r.Helper()
	dir := filepath.Join(filepath.Dir(r.Lab.Dir()), "rehearsal")
	r.Write(filepath.Join(r.Dir, "swarmdr"), "#!/bin/sh\n"+
		"[ \"$1\" = lab ] || exec "+e2e.Exe+" \"$@\"\n"+
		"verb=$2; shift 2\nexec "+e2e.Exe+" lab $verb --dir "+dir+" \"$@\"\n")
	r.Shell("m1", "chmod +x swarmdr")
	r.Cleanup(func() {
		if out, err := exec.Command(e2e.Exe, "lab", "down", "--dir", dir).CombinedOutput(); err != nil {
			r.Errorf("lab down: %v\n%s", err, out)
		}
	})
	return dir
}
