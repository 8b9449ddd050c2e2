package data_test

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// wantWords ignores where the lines of a text are wrapped.
func (r *adviceRig) wantWords(text string, all ...string) {
	r.Helper()
	for _, words := range all {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), words) {
			r.Errorf("no %q in\n%s", words, text)
		}
	}
}

func testPolicyChange(r *adviceRig) {
	rule := "mount:" + r.hostDir
	out := r.Succeed("m1", "swarmdr volume policy --exclude "+rule+" --exclude service:bystnader 2>&1")
	r.wantWords(out, "this change ends the backups of", "of service "+bystander, "the rule service:bystnader matches nothing")
	if strings.Contains(out, labelledBystander) {
		r.Errorf("the rule does not apply to a service with labels:\n%s", out)
	}
	if out := r.Succeed("m1", "swarmdr volume policy --remove "+rule+" --remove service:bystnader 2>&1"); strings.Contains(out, "ends the backups") {
		r.Errorf("the removal of exclusions ends no backups:\n%s", out)
	}
}

// testOneVerdict compares status with a drill, and with the plan of a recovery. It ends with the loss of the server.
func testOneVerdict(r *adviceRig) {
	createFilled(r, "mistyped")
	r.create("hollow", "--mount src=hollow,dst=/data "+e2e.ShellImage)
	r.awaitTask("hollow")
	r.Must("volume", "backup", "mistyped", "hollow")
	before := backups(r.VolumeRig, "mistyped")[0].Started
	r.Succeed("m1", "docker service update --detach --label-add swarmdr.backup.puase=true mistyped")
	out, _ := r.Shell("m1", "swarmdr volume backup 2>&1")
	r.wantWords(out, "swarmdr.backup.puase")
	if !backups(r.VolumeRig, "mistyped")[0].Started.After(before) {
		r.Error("a mistyped label has ended the backups")
	}

	r.Must("backup", "--mode", "hot")
	all := r.readStatus().Protection
	r.wantWords(r.finding(quorum.CodeDataLabels, "mistyped").Text, "swarmdr.backup.puase")
	r.wantWords(verdictOf(r.status, "hollow").Note, "its mounts were empty at its last backup")
	wantProtected(r, "hollow")

	wantAtRisk := func(source string, all []health.Protection) {
		var names []string
		for _, v := range all {
			if v.IsAtRisk() {
				names = append(names, v.Service)
			}
		}
		if !slices.Equal(names, []string{"mistyped"}) {
			r.Errorf("%s has %q at risk, want only the mistyped service: %v", source, names, all)
		}
	}
	wantSame := func(command, warning string) {
		var report struct {
			AtRisk []health.Protection `json:"at_risk"`
		}
		out, _, _ := r.Try("m1", append(strings.Fields(command), "--kit", r.kit, "-o", "json")...)
		r.Decode(out, &report)
		wantAtRisk(command, report.AtRisk)
		out, _ = r.Shell("m1", "swarmdr "+command+" --kit "+r.kit)
		r.wantWords(out, warning)
	}
	wantAtRisk("status", all)
	wantSame("drill --volumes", "Service mistyped is at risk, because")

	r.Succeed("m1", "docker swarm leave --force")
	r.WaitFor("the volumes to be removed", func() bool {
		_, code := r.Shell("m1", "docker ps --all --quiet | xargs -r docker rm --force; docker volume ls --quiet | xargs -r docker volume rm")
		return code == 0
	})
	r.Empty(r.hostDir)
	r.LoseWithSettings(r.bareConfigs)
	wantSame("recover plan", "service mistyped may not be protected")
}
