package manual_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookSplitBrain(t *testing.T) {
	t.Run("two swarms", func(t *testing.T) { runbookTwoSwarms(t, true) })
	t.Run("unlisted host", func(t *testing.T) { runbookTwoSwarms(t, false) })
	t.Run("ghosts", runbookGhosts)
}

// runbookTwoSwarms discards m1. Unless isListed, the other side has no node of that name, as after a recovery onto hosts
// with new names.
func runbookTwoSwarms(t *testing.T, isListed bool) {
	r := newRunbook(t, "split-brain", "m2", lab.Options{Managers: 3, Autolock: true})
	backups(r)
	r.Populate("m1")
	r.Check(r.Lab.Partition("m1"))
	r.WaitFor("m2 and m3 take writes", func() bool {
		_, err := r.Secret("m2", fmt.Sprintf("majority-%d", time.Now().UnixNano()))
		return err == nil
	})
	theirs := r.Secrets("m2", "theirs", 2)
	r.RecoverMinority()
	ours := r.Secrets("m1", "ours", 2)
	r.Check(r.Lab.Heal())

	r.Words["MANAGER"], r.Words["SERVING"] = "m1", flags(r, "m3")
	symptom(r, "m2", "docker node ls")
	r.At("Confirm the problem", "swarmdr quorum").Code = 1 // each side has its own reason
	if !isListed {
		r.At("What to do/Two swarms", "swarmdr recover plan").Before = func() {
			r.Succeed("m2", "docker node demote m1")
			r.WaitFor("m1 is removed", func() bool {
				_, code := r.Shell("m2", "docker node rm --force m1")
				return code == 0
			})
		}
	}
	list := r.At("What to do/Two swarms", "swarmdr snapshot list")
	list.After = func() { r.Words["SNAPSHOT"] = nameOf(t, list.Out) }
	plan := r.At("What to do/Two swarms", "swarmdr recover undelete")
	plan.Said = []string{"ours-0", "ours-1"}
	r.At("What to do/Two swarms", "swarmdr snapshot verify --all").Said = []string{"Checked 2 snapshots and skipped 0", "accepted: two swarms"}
	r.Follow("Confirm the problem", "What to do/Two swarms", "Verify the result")

	wantManagers(r, "m2")
	r.WantSecrets("m1", theirs)
	r.On("m2", "recover", "undelete", "--all-missing", "--snapshot", r.Words["SNAPSHOT"], "--identity", r.Identity(), "--confirm", r.Words["TOKEN"])
	for i := range ours {
		if n := r.Count("m1", fmt.Sprintf("ours-%d", i)); n != 1 {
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
	r.Here = r.Leader()
	ghost := r.Others(r.Here)[0]
	r.Populate(r.Here)
	r.Reinstall(ghost, r.Here)
	symptom(r, r.Here, "docker node ls", "Down")
	r.At("Confirm the problem", "swarmdr quorum").Code = 1
	r.Follow("Confirm the problem", "What to do/Stale nodes and voters", "Verify the result")
	wantManagers(r, r.Here)
	if n := len(r.Nodes(r.Here)); n != 3 {
		t.Errorf("%d node objects", n)
	}
}
