package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookAccidentalRemoval removes the service web and its secret, and restores them in both ways of
// the runbook: by an undelete, and then by a rewind, which undoes the undelete.
func runbookAccidentalRemoval(t *testing.T) {
	r := newRunbook(t, "accidental-removal", "m1", lab.Options{Managers: 3, Workers: 1})
	shipper := r.startShipper()
	r.mustShell("printf " + canary + " | docker secret create password -")
	r.mustShell("docker service create --detach --name web --secret password " + lab.TaskImage)
	r.wantRunning(1)
	r.backups()
	r.words["SNAPSHOT"] = r.backup("m1", "--mode", "hot").Name
	then := r.moment("--dir", r.node("m1").SwarmDir())
	r.words["INDEX"] = fmt.Sprint(then.index)
	r.mustShell("docker service rm web")
	r.waitFor("the secret is not used", func() bool {
		_, err := r.client("m1").SecretRemove(r.Context(), "password", client.SecretRemoveOptions{})
		return err == nil
	})
	r.awaitReplay()
	shipper.killed()
	r.symptom("m1", "docker service inspect web")

	r.words["SERVICE"], r.words["OTHERS"] = "web", r.flags("m2", "m3")
	r.at("Confirm the problem", "swarmdr log show --snapshot").said = []string{"service web: created", "service web: removed"}
	r.at("Confirm the problem", "swarmdr log show").said = []string{"service web: removed", "secret password: removed"}
	r.at("Confirm the problem", "swarmdr log diff").said = []string{"2 removed"}
	r.at("Confirm the problem", "swarmdr snapshot list").said = []string{r.words["SNAPSHOT"]}
	r.at("Confirm the problem", "swarmdr recover undelete").said = []string{"create  secret   password", "create  service  web"}
	done := r.at("What to do", "swarmdr recover undelete --at INDEX --service SERVICE --confirm")
	done.said = []string{"created  secret   password", "created  service  web"}
	done.after = func() {
		r.wantRunning(1)
		r.secrets("m1", "late", 1)
	}
	r.at("What to do", "swarmdr recover plan").said = []string{"restored  service  web", "lost      secret   late-0"}
	r.follow()
	r.wantManagers("m1")
	now := r.objectsFromAPI("m1")
	for id, object := range then.objects {
		if strings.HasPrefix(id, "node ") {
			continue // the other managers have joined again
		}
		if now[id].Name != object.Name || now[id].Spec != object.Spec {
			t.Errorf("%s was %v and is %v", id, object, now[id])
		}
	}
	r.wantRunning(1)

	set, err := filepath.Glob(r.node("m1").SwarmDir() + ".swarmdr-old-*")
	r.check(err)
	if r.count("m1", "late-0") != 0 || len(set) != 1 {
		t.Fatalf("the rewind did not lose what came late; set aside: %v", set)
	}
	r.words["OLDDIR"] = set[0]
	r.at("Roll back", "swarmdr recover undelete --dir OLDDIR --all-missing --confirm").said = []string{"create secret late-0"}
	r.follow("Roll back")
	if r.count("m1", "late-0") != 1 {
		t.Error("what was lost is not back")
	}
}

func (r *runbook) mustShell(line string) {
	r.Helper()
	r.succeed(r.here, line)
}

// wantRunning waits until so many tasks run on all hosts together.
func (r *runbook) wantRunning(want int) {
	r.Helper()
	r.waitFor(fmt.Sprintf("%d tasks run", want), func() bool {
		n := 0
		for _, node := range r.lab.Nodes() {
			n += r.tasks(node.Name)
		}
		return n == want
	})
}
