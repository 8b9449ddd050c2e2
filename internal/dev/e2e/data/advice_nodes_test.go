package data_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestAdviceOnTwoNodes is like TestAdvice, for the situations that need a worker.
func TestAdviceOnTwoNodes(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1, Workers: 1})
	r := &adviceRig{VolumeRig: v, kit: v.Dir + "/kit.txt", files: map[string]map[string]string{}, status: &status.Summary{}}
	v.Configure("")
	v.CreateKit()
	agents := v.Agents()
	agents.StartAgent("w1")
	v.Succeed("m1", "swarmdr volume policy --exclude image:"+lab.TaskImage+" && docker node update --availability pause m1")
	for _, name := range []string{"moved", "pinned", "retired"} {
		v.CreateService(name, "--update-monitor 1ms "+lab.TaskImage)
		r.files[name] = v.Fill(v.VolumeDir("w1", name))
	}
	v.Succeed("m1", "docker node update --availability active m1")
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")

	r.subtest("pinned", func(r *adviceRig) {
		out, _ := r.Shell("m1", "swarmdr services pinned")
		r.runPrinted(printedCommand(r.VolumeRig, strings.Join(strings.Fields(out), " "), "docker service update --constraint-add"), "pinned", 0)
		r.Succeed("m1", "docker service update --force pinned")
		r.WantReleased("pinned", "w1")
	})
	r.subtest("moved", func(r *adviceRig) {
		r.Succeed("m1", "docker service update --constraint-add node.hostname==m1 moved")
		r.Write(r.VolumeDir("w1", "moved")+"/later", "no backup has this file yet")
		r.files["moved"] = r.ListFiles(r.VolumeDir("w1", "moved"))
		r.readStatus()
		r.runPrinted(printedCommand(r.VolumeRig, r.finding(quorum.CodeDataSuspect, "moved").Text, backUp), "moved", 1) // the copy on m1 is suspect
		r.follow(advice{name: "moved", code: quorum.CodeDataSuspect, follow: []string{"swarmdr volume restore --at --from --keep-old --kit", backUp}, check: func(r *adviceRig, name string) {
			r.WantFiles(r.VolumeDir("m1", name), r.files[name])
			r.WantReleased(name, "m1")
		}})
	})
	r.subtest("restored on another node", func(r *adviceRig) {
		r.Must(r.Confirmed("retired", "--on", "m1")...)
		s := r.ReadStatus("m1")
		if s.Reports("has moved") || s.Reports("--keep-old") || len(s.Services.Risks[workload.DataLeftBehind]) > 0 {
			r.Errorf("status does not know of the restore: %s\n%s", s.Services, s.Findings())
		}
	})
	r.subtest("lost node", func(r *adviceRig) {
		r.Succeed("m1", "docker service rm retired")
		agents.EndAgent("w1", syscall.SIGTERM)
		r.Kill("w1")
		r.WaitFor("w1 to be down", func() bool { return strings.Contains(r.Succeed("m1", "docker node ls"), " Down ") })
		const remove = "swarmdr volume remove retired"
		asked, _ := r.Shell("m1", remove+" 2>&1")
		refused, _ := r.Shell("m1", printedCommand(r.VolumeRig, asked, "swarmdr volume remove --confirm")+" 2>&1")
		r.runPrinted(printedCommand(r.VolumeRig, refused, "docker node rm"), "retired", 0)
		r.runPrinted(remove, "retired", 0)
		wantBackups(r.VolumeRig, "retired", 0)
		wantBackups(r.VolumeRig, "pinned", 1)
	})
}
