package e2e

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookQuorumLost(t *testing.T) {
	t.Run("recover", recoverQuorumLost)
	t.Run("several are left", recoverSeveralLeft)
	t.Run("go back", goBackQuorumLost)
}

func recoverQuorumLost(t *testing.T) {
	r := newRunbook(t, "quorum-lost", "m3", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.hosts["each manager that is left"] = []string{"m3"}
	r.backups()
	r.populate("m1")
	r.kill("m1", "m2")
	r.lose([]string{"m1", "m2"})
	r.words["LOST"], r.words["MANAGERS"] = "m1,m2", r.flags("m1", "m2")
	r.symptom("m3", "docker node ls")
	r.wantPrinted("m3", []string{"runbook", "quorum-lost"}, "in the raft log of this manager",
		"no answer from m1,m2", "--fenced LOST --manager m1=ssh://root@10.99.0.11 --manager m2=ssh://root@10.99.0.12", "> - TOKEN: ")
	r.at("Confirm the problem", "swarmdr quorum").code = 2
	r.at("What to do", "swarmdr recover run").before = func() { r.start("m1", "m2") }
	r.follow()
	r.wantManagers("m3")
	r.wantKey("m3", true)
}

// recoverSeveralLeft loses two of four managers. m4 was down while writes were
// acknowledged, so that its log is refused and m3 is the one to choose.
func recoverSeveralLeft(t *testing.T) {
	r := newRunbook(t, "quorum-lost", "m3", lab.Options{Managers: 4, Autolock: true})
	r.hosts["each manager that is left"] = []string{"m3", "m4"}
	r.backups()
	r.awaitLogs()
	r.kill("m4")
	acked := r.secrets("m1", "acked", 3)
	r.waitFor("m3 has written what was acknowledged", func() bool {
		return strings.Contains(r.on("m3", "log", "state", "secret"), "acked-2")
	})
	r.kill("m1", "m2")
	r.lose([]string{"m1", "m2"})
	r.start("m4")
	r.words["LOST"] = "m1,m2"
	r.words["MANAGERS"] = r.flags("m1", "m2", "m4") + " --survivor evidence-m4.json"
	r.symptom("m3", "docker node ls")
	r.at("Confirm the problem", "swarmdr quorum").code = 2
	plan := r.at("What to do", "swarmdr recover plan")
	plan.said = []string{"behind the survivor by "}
	plan.before = func() {
		out, code := r.shell("m4", "swarmdr recover plan --fenced m1,m2 --survivor evidence-m3.json 2>&1")
		if code != 3 || !strings.Contains(out, "Run the recovery on m3") {
			t.Errorf("m4 has the older log: exit %d", code)
		}
	}
	r.at("What to do", "swarmdr recover run").before = func() { r.start("m1", "m2") }
	four := r.at("Verify the result", "swarmdr quorum")
	four.code, four.said = 1, []string{"4 managers tolerate no more failures than 3"}
	r.follow()
	r.wantReachable("m3", 4)
	r.wantSecrets("m3", acked)
	r.wantKey("m3", true)
}

// goBackQuorumLost recovers m3 alone, so that no manager has joined, and rolls back.
// TestRecoverByAgents tests the release of a manager that is kept stopped.
func goBackQuorumLost(t *testing.T) {
	const back = "Roll back/The manager that was recovered"
	r := newRunbook(t, "quorum-lost", "m3", lab.Options{Managers: 3, Autolock: true})
	r.populate("m1")
	r.kill("m1", "m2")
	r.words["TOKEN"] = r.recoverAlone("m1,m2")
	r.at(back, "swarmdr recover status").said = []string{"recover rollback --confirm " + r.words["TOKEN"]}
	r.follow(back)
	r.waitFor("the quorum is lost again", func() bool {
		_, _, code := r.try("m3", "quorum")
		return code == 2
	})
	r.start("m1", "m2")
	r.unlockAll()
	r.wantManagers("m1")
	r.wantKey("m1", true)
}
