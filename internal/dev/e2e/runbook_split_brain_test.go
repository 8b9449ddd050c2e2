package e2e

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookSplitBrain(t *testing.T) {
	t.Run("two swarms", runbookTwoSwarms)
	t.Run("ghosts", runbookGhosts)
}

func runbookTwoSwarms(t *testing.T) {
	r := newRunbook(t, "split-brain", "m2", lab.Options{Managers: 3, Autolock: true})
	r.backups()
	r.populate("m1")
	r.check(r.lab.Partition("m1"))
	r.waitFor("m2 and m3 take writes", func() bool {
		_, err := r.secret("m2", fmt.Sprintf("majority-%d", time.Now().UnixNano()))
		return err == nil
	})
	theirs := r.secrets("m2", "theirs", 2)
	r.recoverMinority()
	ours := r.secrets("m1", "ours", 2)
	r.check(r.lab.Heal())

	r.words["MANAGER"], r.words["SERVING"] = "m1", r.flags("m3")
	r.symptom("m2", "docker node ls")
	r.at("Confirm the problem", "swarmdr quorum").code = 1 // each side has its own reason
	list := r.at("What to do/Two swarms", "swarmdr snapshot list")
	list.after = func() { r.words["SNAPSHOT"] = nameOf(t, list.out) }
	plan := r.at("What to do/Two swarms", "swarmdr recover undelete")
	plan.said = []string{"ours-0", "ours-1"}
	r.at("What to do/Two swarms", "swarmdr snapshot verify --all").said = []string{"Checked 2 snapshots and skipped 0", "accepted: two swarms"}
	r.follow("Confirm the problem", "What to do/Two swarms", "Verify the result")

	r.wantManagers("m2")
	r.wantSecrets("m1", theirs)
	r.on("m2", "recover", "undelete", "--all-missing", "--snapshot", r.words["SNAPSHOT"], "--identity", r.identity(), "--confirm", r.words["TOKEN"])
	for i := range ours {
		if n := r.count("m1", fmt.Sprintf("ours-%d", i)); n != 1 {
			t.Errorf("%d secrets ours-%d", n, i)
		}
	}
}

// nameOf is the only snapshot in a list.
func nameOf(t *testing.T, list string) string {
	t.Helper()
	names := regexp.MustCompile(`\b\w+/\w+/\w+\b`).FindAllString(list, -1)
	if len(names) != 1 {
		t.Fatalf("snapshots %v in\n%s", names, list)
	}
	return names[0]
}

func runbookGhosts(t *testing.T) {
	r := newRunbook(t, "split-brain", "", lab.Options{Managers: 3})
	r.here = r.leader()
	ghost := r.others(r.here)[0]
	r.populate(r.here)
	r.reinstall(ghost, r.here)
	r.symptom(r.here, "docker node ls", "Down")
	r.at("Confirm the problem", "swarmdr quorum").code = 1
	r.follow("Confirm the problem", "What to do/Stale nodes and voters", "Verify the result")
	r.wantManagers(r.here)
	if n := len(r.nodes(r.here)); n != 3 {
		t.Errorf("%d node objects", n)
	}
}
