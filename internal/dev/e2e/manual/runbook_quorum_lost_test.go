package manual_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookQuorumLost(t *testing.T) {
	t.Run("recover", recoverQuorumLost)
	t.Run("several are left", recoverSeveralLeft)
	t.Run("go back", goBackQuorumLost)
}

func recoverQuorumLost(t *testing.T) {
	r := newRunbook(t, "quorum-lost", "m3", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.Hosts["each manager that is left"] = []string{"m3"}
	v := backupsWithKit(r)
	r.Populate("m1")
	v.CreateService("files", "--constraint node.hostname==m1 "+lab.TaskImage)
	files := v.Fill(v.VolumeDir("m1", "files"))
	v.Must("volume", "backup")
	r.Kill("m1", "m2")
	r.LoseVolumes("m1")
	r.Lose([]string{"m1", "m2"})
	r.Words["LOST"], r.Words["MANAGERS"] = "m1,m2", flags(r, "m1", "m2")
	symptom(r, "m3", "docker node ls")
	r.WantPrinted("m3", []string{"runbook", "quorum-lost"}, "in the raft log of this manager",
		"no answer from m1,m2", "--fenced LOST --manager m1=ssh://root@10.99.0.11 --manager m2=ssh://root@10.99.0.12", "> - TOKEN: ")
	r.At("Confirm the problem", "swarmdr quorum").Code = 2
	r.At("What to do", "swarmdr recover run").Before = func() { r.Start("m1", "m2") }
	r.Follow()
	wantManagers(r, "m3")
	r.WantKey("m3", true)
	v.WantFiles(v.VolumeDir("m1", "files"), files)
	v.WantReleased("files", "m1")
}

func backupsWithKit(r *e2e.Runbook) *e2e.VolumeRig {
	r.Helper()
	backups(r)
	v := e2e.VolumeRigOf(r.Fixture)
	v.CreateKit()
	r.Words["KITFILE"] = v.Dir + "/kit.txt"
	return v
}

// recoverSeveralLeft loses two of four managers. m4 was down while writes were
// acknowledged, so that its log is refused and m3 is the one to choose.
func recoverSeveralLeft(t *testing.T) {
	r := newRunbook(t, "quorum-lost", "m3", lab.Options{Managers: 4, Autolock: true})
	r.Hosts["each manager that is left"] = []string{"m3", "m4"}
	backupsWithKit(r)
	r.AwaitLogs()
	r.Kill("m4")
	acked := r.Secrets("m1", "acked", 3)
	r.WaitFor("m3 has written what was acknowledged", func() bool {
		return strings.Contains(r.On("m3", "log", "state", "secret"), "acked-2")
	})
	r.Kill("m1", "m2")
	r.Lose([]string{"m1", "m2"})
	r.Start("m4")
	r.Words["LOST"] = "m1,m2"
	r.Words["MANAGERS"] = flags(r, "m1", "m2", "m4") + " --survivor evidence-m4.json"
	symptom(r, "m3", "docker node ls")
	r.At("Confirm the problem", "swarmdr quorum").Code = 2
	plan := r.At("What to do", "swarmdr recover plan")
	plan.Flags = " --verbose"
	plan.Said = []string{"behind the survivor by "}
	plan.Before = func() {
		out, code := r.Shell("m4", "swarmdr recover plan --fenced m1,m2 --survivor evidence-m3.json 2>&1")
		if code != 3 || !strings.Contains(out, "Run the recovery on m3") {
			t.Errorf("m4 has the older log: exit %d", code)
		}
	}
	r.At("What to do", "swarmdr recover run").Before = func() { r.Start("m1", "m2") }
	four := r.At("Verify the result", "swarmdr quorum")
	four.Code, four.Said = 1, []string{"4 managers tolerate no more failures than 3"}
	r.Follow()
	wantReachable(r, "m3", 4)
	r.WantSecrets("m3", acked)
	r.WantKey("m3", true)
}

// goBackQuorumLost recovers m3 alone, so that no manager has joined, and rolls back.
// TestRecoverByAgents tests the release of a manager that is kept stopped.
func goBackQuorumLost(t *testing.T) {
	const back = "Roll back/The manager that was recovered"
	r := newRunbook(t, "quorum-lost", "m3", lab.Options{Managers: 3, Autolock: true})
	r.Populate("m1")
	r.Kill("m1", "m2")
	r.Words["TOKEN"] = recoverAlone(r, "m1,m2", 0)
	r.At(back, "swarmdr recover status").Said = []string{"recover rollback --confirm " + r.Words["TOKEN"]}
	r.Follow(back)
	r.WaitFor("the quorum is lost again", func() bool {
		_, _, code := r.Try("m3", "quorum")
		return code == 2
	})
	r.Start("m1", "m2")
	r.UnlockAll()
	wantManagers(r, "m1")
	r.WantKey("m1", true)
}
