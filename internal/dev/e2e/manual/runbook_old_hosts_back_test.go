package manual_test

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func runbookOldHostsBack(t *testing.T) {
	t.Run("rejoin", runbookRejoinOldHost)
	t.Run("overrule", func(t *testing.T) {
		r, _, _ := returnOldHost(t)
		part(r, "If the old swarm is the real one", nil)
		r.On("m1", "key", "unlock")
	})
}

// returnOldHost recovers the only manager m1 on w1, and starts m1 again. volume is a directory on m1.
func returnOldHost(t *testing.T) (r *e2e.Runbook, a *e2e.Agents, volume string) {
	r = newRunbook(t, "old-hosts-back", "w1", lab.Options{Managers: 1, Workers: 1, Autolock: true})
	r.Succeed("w1", "docker swarm leave")
	r.Succeed("m1", "docker node rm --force w1")
	r.BeforeSetup()
	mountStore(r.Fixture)
	kit := filepath.Join(r.Dir, "kit.txt")
	r.SetUp("m1", "--store", r.Store(), "--new-kit", kit)
	a = r.Agents()
	a.StartAgent("m1")
	r.Succeed("m1", "docker service create -q --no-resolve-image --name notes --mount src=notes,dst=/data "+lab.TaskImage)
	volume = strings.TrimSpace(r.Succeed("m1", "docker volume inspect -f '{{.Mountpoint}}' notes"))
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
	return r, a, volume
}

// runbookRejoinOldHost runs the printed commands twice. TestLosses runs them with a real systemd and sshd.
func runbookRejoinOldHost(t *testing.T) {
	r, a, volume := returnOldHost(t)
	var printed struct{ Commands struct{ Rejoin []string } }
	out, _, _ := r.Try("m1", "status", "-o", "json")
	r.Decode(out, &printed)

	token := strings.TrimSpace(r.Succeed("w1", "docker swarm join-token -q manager"))
	fill := strings.NewReplacer("TOKEN", token, "MANAGER", r.Node("w1").Address.String(), "swarmdr setup", "swarmdr setup --no-agent")
	for _, line := range slices.Repeat(printed.Commands.Rejoin, 2) {
		r.Succeed("m1", fill.Replace(line))
	}
	a.EndAgent("m1", syscall.SIGTERM) // with systemd, setup restarts it
	a.StartAgent("m1")
	wantReachable(r, "w1", 2)
	for _, name := range []string{"m1", "w1"} {
		r.WaitFor(name+" warns only of the number of managers", func() bool {
			var s struct{ Problems []quorum.Finding }
			out, _, _ := r.Try(name, "status", "-o", "json")
			r.Decode(out, &s)
			t.Log(s.Problems)
			return len(s.Problems) > 0 && !slices.ContainsFunc(s.Problems, func(f quorum.Finding) bool {
				return f.Status != quorum.StatusOK && f.Code != quorum.CodeNoMargin && f.Code != quorum.CodeEven
			})
		})
	}
	r.Succeed("m1", "grep 'after the last backup' "+volume+"/row") // no backup has it, so this is the only copy
	r.Succeed("w1", "docker node ls | grep 'm1 .*Drain'")
	part(r, "Activate a host that has rejoined", nil)
	r.Follow("Verify the result")
}
