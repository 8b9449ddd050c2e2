package manual_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookOldHostsBack recovers the only manager m1 on w1, and starts m1 again. TestLosses follows the printed commands
// with a real systemd and sshd.
func runbookOldHostsBack(t *testing.T) {
	r := newRunbook(t, "old-hosts-back", "w1", lab.Options{Managers: 1, Workers: 1, Autolock: true})
	r.Succeed("w1", "docker swarm leave")
	r.Succeed("m1", "docker node rm --force w1")
	r.BeforeSetup()
	kit := filepath.Join(r.Dir, "kit.txt")
	r.SetUp("m1", "--store", r.Store(), "--new-kit", kit)
	a := r.Agents()
	a.StartAgent("m1")
	r.Succeed("m1", "docker service create -q --no-resolve-image --name notes --mount src=notes,dst=/data "+lab.TaskImage)
	volume := strings.TrimSpace(r.Succeed("m1", "docker volume inspect -f '{{.Mountpoint}}' notes"))
	r.Write(volume+"/row", "after the last backup")
	a.EndAgent("m1", syscall.SIGKILL)
	r.Kill("m1")

	flags := []string{"--kit", kit, "--as", "m1", "--fenced", "m1", "--advertise-addr", r.Node("w1").Address.String()}
	r.On("w1", append([]string{"recover", "run", "--confirm", r.Plan("w1", flags).Token}, flags...)...)
	r.SetUp("w1", "--kit", kit)
	a.StartAgent("w1")
	r.Start("m1")
	a.StartAgent("m1")

	r.Words["OLDHOST"] = "m1"
	r.Hosts["each old host"] = []string{"m1"}
	r.Hosts["an old manager"] = []string{"m1"}
	r.Hosts["a manager of the recovered swarm"] = []string{"w1"}
	symptom(r, "m1", "swarmdr status")
	status := r.At("Confirm the problem", "swarmdr status")
	status.Code = 2
	status.Said = []string{"volume notes", "Rejoin"}
	r.Follow("Confirm the problem")
	var printed struct{ Commands struct{ Rejoin []string } }
	out, _, _ := r.Try("m1", "status", "-o", "json")
	r.Decode(out, &printed)

	part(r, "If the old swarm is the real one", nil)
	r.AwaitStatusOf("m1", "the finding is overruled", func(s e2e.Status) bool { return !s.Reports("m1 was replaced") })

	token := strings.TrimSpace(r.Succeed("w1", "docker swarm join-token -q manager"))
	fill := strings.NewReplacer("TOKEN", token, "MANAGER", r.Node("w1").Address.String(), "swarmdr setup", "swarmdr setup --no-agent")
	for _, line := range slices.Repeat(printed.Commands.Rejoin, 2) {
		r.Succeed("m1", fill.Replace(line))
	}
	wantReachable(r, "w1", 2)
	if _, err := os.Stat(volume); err == nil {
		t.Error("the stale volume is still in place")
	}
	r.Succeed("m1", "grep 'after the last backup' "+filepath.Join(volume, "../../../notes.old-*/row"))
	r.Succeed("w1", "docker node ls | grep 'm1 .*Drain'")
	part(r, "Activate a host that has rejoined", nil)
	r.Follow("Verify the result")
}
