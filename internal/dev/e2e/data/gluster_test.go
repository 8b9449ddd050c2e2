package data_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// shareRig has its data on one GlusterFS volume, and its only store on another. The service app may run anywhere.
// The services web and cron run on different nodes, and both mount the directory site.
type shareRig struct {
	*e2e.VolumeRig
	agents            *e2e.Agents
	server            gluster
	share, storeShare string
	app, site         string
	// written has the files that were last written to app and site.
	written map[string]map[string]string
}

// TestGlusterFS takes one swarm through the losses of shared storage. Each step builds on the one before.
func TestGlusterFS(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "glusterd", "glusterfs", "script", "ssh", "sshd")
	r := newShareRig(t)
	for _, step := range []struct {
		name string
		run  func(shareRig)
	}{
		{"choice", testShareChoice},
		{"failover", testShareFailover},
		{"lost files", testShareLostFiles},
		{"lost node", testShareLostNode},
		{"store not mounted", testStoreNotMounted},
		{"share not mounted", testShareNotMounted},
		{"lost share", testLostShare},
		{"lost with its node", testShareLostWithNode},
		{"run without keep-old", testShareLostWithoutKeepOld},
		{"run without kit", testShareLostWithoutKit},
	} {
		t.Run(step.name, func(t *testing.T) {
			inner := r
			inner.VolumeRig = &e2e.VolumeRig{Fixture: r.With(t), Configs: r.Configs}
			step.run(inner)
		})
	}
}

func newShareRig(t *testing.T) shareRig {
	r := shareRig{VolumeRig: newFastRig(t, lab.Options{Managers: 1, Workers: 1}), written: map[string]map[string]string{}}
	r.server = startGluster(r.VolumeRig, "data", "spare", "spare2", "spare3", "spare4", "backups")
	r.share = r.server.newMountPoint("share")
	r.storeShare = r.server.newMountPoint("backups")
	r.app = r.share + "/app"
	r.site = r.share + "/site"
	r.mount("data", r.share)
	r.mount("backups", r.storeShare)
	r.Succeed("m1", "mkdir "+r.app+" "+r.site)
	r.write()

	r.Succeed("m1", "docker node update --availability pause m1")
	r.create("app", r.app, "--label swarmdr.backup.pause=1m") // on a busy machine, the copy takes more than the default second
	r.awaitOn("app", "w1")
	r.Succeed("m1", "docker node update --availability active m1")
	r.create("web", r.site, "--constraint node.role==manager")
	r.create("cron", r.site, "--constraint node.role==worker")
	r.awaitOn("web", "m1")
	r.awaitOn("cron", "w1")
	r.agents = r.Agents()
	return r
}

// kit contains the identity, unlike the kit of a setup with --recipient.
func (r shareRig) kit() string { return r.Dir + "/full-kit.txt" }

func (r shareRig) mount(name, dir string) { r.Succeed("m1", r.server.mountCommand(name, dir)) }

func (r shareRig) create(name, dir, flags string) {
	r.Succeed("m1", fmt.Sprintf("docker service create --detach --no-resolve-image --restart-delay 1s --name %s --mount type=bind,src=%s,dst=/data %s %s",
		name, dir, flags, lab.TaskImage))
}

func (r shareRig) awaitOn(service, node string) {
	r.WaitFor(service+" to run on "+node, func() bool { return slices.Equal(r.RunningOn(service), []string{node}) })
}

func (r shareRig) moveApp(from, to string) {
	r.Succeed("m1", "docker node update --availability pause "+from+" && docker service update --detach --force app")
	r.awaitOn("app", to)
	r.Succeed("m1", "docker node update --availability active "+from)
}

func (r shareRig) write() {
	r.written[r.app] = r.Fill(r.app)
	r.written[r.site] = r.Fill(r.site)
}

// wantWritten also looks into the containers, because one that was not restarted would still have a replaced directory.
func (r shareRig) wantWritten() {
	r.Helper()
	for dir, files := range r.written {
		r.WantFiles(dir, files)
	}
	for service, dir := range map[string]string{"app": r.app, "web": r.site, "cron": r.site} {
		nodes := r.RunningOn(service)
		if _, held := r.HoldOf(service); held || len(nodes) != 1 {
			r.Fatalf("service %s runs on %v, held: %t", service, nodes, held)
		}
		pid := r.Succeed(nodes[0], "docker inspect --format '{{.State.Pid}}' $(docker ps --quiet --filter name=^"+service+")")
		r.WantFiles("/proc/"+strings.TrimSpace(pid)+"/root/data", r.written[dir])
	}
}

func (r shareRig) wantProtected() {
	r.Helper()
	s := r.ReadStatus("m1")
	for _, f := range s.Problems {
		if strings.Contains(f.Code, "data") && f.Code != quorum.CodeDataUnscheduled {
			r.Errorf("status has the finding %s: %s", f.Code, f.Text)
		}
	}
	if left := s.Services.Risks[workload.DataLeftBehind]; len(left) > 0 {
		r.Errorf("status says that %v have left their data behind", left)
	}
	for _, service := range []string{"app", "web", "cron"} {
		if verdict := verdictOf(&s.Summary, service); verdict.IsAtRisk() || verdict.At.IsZero() { // its image is excluded
			r.Errorf("status says: %s", verdict)
		}
	}
}

func testShareChoice(r shareRig) {
	const choose = "swarmdr volume policy --share"
	setup := "swarmdr setup --no-agent --volumes all --store file://" + r.storeShare + "/store"
	fromSetup := r.Succeed("m1", setup+" --new-kit kit.txt --recipient "+r.Recipient+" 2>&1")
	r.Succeed("w1", setup)
	r.Must("kit", "create", "--new-anchor", "--identity", r.Identity(), "--out", r.kit())
	r.agents.StartAgent("w1")
	r.Must("volume", "policy", "--exclude", "image:"+lab.TaskImage)
	r.Shell("m1", "swarmdr volume backup")
	if packs := r.Succeed("m1", "find "+r.storeShare+" -type f -path '*/volume-data/*/data/*'"); packs != "" {
		r.Errorf("data was uploaded before the share was chosen:\n%s", packs)
	}

	command := printedCommand(r.VolumeRig, r.ReadStatus("m1").Findings(), choose)
	if !strings.Contains(fromSetup, command) {
		r.Errorf("setup has not printed %q", command)
	}
	r.Succeed("m1", command)
	if out := r.Succeed("w1", setup+" 2>&1"); strings.Contains(out, choose) || !strings.Contains(out, "on a share") {
		r.Errorf("the worker's setup must name the share, and not ask to choose it again:\n%s", out)
	}
	r.Must("volume", "backup")
	r.Must("backup", "--mode", "hot")
	r.wantProtected()
}

func testShareFailover(r shareRig) {
	r.moveApp("w1", "m1")
	r.wantProtected()
	r.write()
	r.Must("volume", "backup")
	isGoodOnM1 := func(b volumes.Backup) bool { return b.Hostname == "m1" && len(b.Suspect) == 0 }
	if all := backups(r.VolumeRig, "app"); !slices.ContainsFunc(all, isGoodOnM1) {
		r.Errorf("m1 has made no good backup: %+v", all)
	}
	r.moveApp("m1", "w1")
	r.wantProtected()
}

// testShareLostFiles restores app on w1, whose own backup is older than the backup of m1.
func testShareLostFiles(r shareRig) {
	r.Empty(r.app)
	r.Must(r.Confirmed("app")...)
	r.Check(os.Remove(r.site + "/program"))
	damaged := r.ListFiles(r.site)
	r.Must(r.Confirmed("cron", "--keep-old")...)
	r.wantWritten()
	r.WantFiles(strings.TrimSpace(r.Succeed("m1", "ls -d "+r.site+".swarmdr-old-*")), damaged)
}

// loseWorker leaves an empty host in the place of w1.
func (r shareRig) loseWorker() {
	r.agents.EndAgent("w1", syscall.SIGTERM)
	r.Kill("w1")
	r.Lose([]string{"w1"})
	r.LoseVolumes("w1")
	r.Start("w1")
}

func testShareLostNode(r shareRig) {
	r.WantReleased("app", "w1")
	r.write()
	before := r.ListFiles(r.share)
	r.loseWorker()
	r.awaitOn("app", "m1")

	flags := []string{"--identity", r.Identity(), "--no-setup", "--keep-old", "--worker", "w1=" + r.Node("w1").DockerHost()}
	plan := r.Succeed("m1", "swarmdr recover plan "+strings.Join(flags, " "))
	if !strings.Contains(plan, "No loss is known") || strings.Contains(plan, "share has lost") || strings.Contains(plan, r.app) || strings.Contains(plan, "volume restore") {
		r.Errorf("the plan takes the share for lost:\n%s", plan)
	}
	r.Must(e2e.RecoverRun(r.Plan("m1", flags).Token, flags)...)
	r.agents.StartAgent("w1")
	r.WantFiles(r.share, before)
	r.wantWritten()
	r.Must("volume", "backup")
	r.wantProtected()
}

func testStoreNotMounted(r shareRig) {
	r.Succeed("m1", "umount --lazy "+r.storeShare)
	defer r.mount("backups", r.storeShare)
	bare := r.ListFiles(r.storeShare)
	r.Fails("mounted", "volume", "backup")
	r.Fails("mounted", r.RestoreArgs("app", "--keep-old")...)
	r.Fails("mounted", "status")
	r.WantFiles(r.storeShare, bare)
}

// testShareNotMounted has an empty directory for app in the bare mount point, and none for site.
func testShareNotMounted(r shareRig) {
	count := map[string]int{}
	r.Succeed("m1", "umount --lazy "+r.share+" && mkdir "+r.app)
	bare := r.ListFiles(r.share)
	for _, service := range []string{"app", "web", "cron"} {
		count[service] = len(backups(r.VolumeRig, service))
	}
	r.Fails("not mounted", "volume", "backup")
	for service, want := range count {
		wantBackups(r.VolumeRig, service, want)
		r.Fails("not mounted", r.RestoreArgs(service, "--keep-old")...)
		if _, held := r.HoldOf(service); held {
			r.Errorf("the refused restore has held service %s", service)
		}
	}
	r.WantFiles(r.share, bare)
}

func testLostShare(r shareRig) {
	r.mount("spare", r.share)
	r.Must(r.Confirmed("app")...)
	r.Must(r.Confirmed("web")...)
	r.Fails("if the backup should replace", r.RestoreArgs("cron")...) // the restore of web has brought its files back
	r.wantWritten()
	r.Must("volume", "backup")
	r.wantProtected()
}
