package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookOnlyServer takes one server through all sections.
func runbookOnlyServer(t *testing.T) {
	r := newRunbook(t, "only-server", "m1", lab.Options{Managers: 1, Autolock: true})
	r.beforeSetup()
	bare := r.bareConfigs()
	r.mountStore()
	r.words["KITFILE"] = filepath.Join(r.dir, "kit.txt")
	r.succeed("m1", "printf x | docker secret create old -")
	r.setUp("m1", "--store", r.store(), "--new-kit", r.words["KITFILE"], "--single-manager=false")
	r.wantStatus(1, "swarmdr setup --single-manager")
	r.part("Before anything happens", func(s string) { r.at(s, "swarmdr setup").flags = " --no-agent" })
	r.wantGreen("Confirm the problem")

	r.stop("m1")
	r.symptom("m1", "swarmdr status")
	r.part("The server is broken", func(s string) { r.at(s, "swarmdr status").code = 2 })

	r.start("m1")
	r.loseWithSettings(bare)
	r.part("The server is lost", nil)
	r.wantGreen("Verify the result")

	r.replaceSwarm()
	r.symptom("m1", "swarmdr status")
	r.part("The swarm was replaced", func(s string) { r.at(s, "swarmdr recover plan").said = []string{"Its services stop: fresh."} })
	r.succeed("m1", "docker secret inspect old")
	r.wantGreen("Verify the result")
	r.follow("Roll back")
	r.waitFor("the new swarm is back", func() bool {
		_, code := r.shell("m1", "docker service inspect fresh")
		return code == 0
	})
	r.wantStatus(2, "was replaced")

	r.part("Keep the new swarm", func(s string) {
		accept := r.at(s, "swarmdr recover accept")
		accept.said = []string{"kit create --new-anchor"}
		accept.after = func() { r.wantStatus(1, "belongs to its earlier swarm") }
		r.at(s, "swarmdr kit create").flags = " --out " + filepath.Join(r.dir, "new-kit.txt")
	})
	r.on("m1", "kit", "check", "--kit", filepath.Join(r.dir, "new-kit.txt"))
	r.on("m1", "kit", "check", "--kit", r.words["KITFILE"])
	r.wantStatus(1, "the image of service fresh has no backup")
	r.on("m1", "volume", "policy", "--exclude", "image:"+lab.TaskImage)
	r.wantGreen("Verify the result")
}

// part follows one part of What to do, with the notes that annotate adds.
func (r *runbook) part(title string, annotate func(section string)) {
	r.Helper()
	r.notes = nil
	if annotate != nil {
		annotate("What to do/" + title)
	}
	r.follow("What to do/" + title)
	r.notes = nil
}

// wantGreen follows a section with an agent running, once the status is ok.
func (r *runbook) wantGreen(section string) {
	r.Helper()
	a := r.agents()
	a.startAgent("m1")
	r.wantStatus(0, "the only manager is running")
	r.follow(section)
	r.on("m1", "quorum")
	a.endAgent("m1", syscall.SIGTERM)
}

// mountStore puts the store on a file system of its own.
func (f *fixture) mountStore() {
	f.Helper()
	f.check(os.MkdirAll(f.storeDir(), 0o700))
	f.check(syscall.Mount("tmpfs", f.storeDir(), "tmpfs", 0, ""))
	f.Cleanup(func() { _ = syscall.Unmount(f.storeDir(), syscall.MNT_DETACH) })
}

// wantStatus waits for an exit code and a text. A busy machine may cause a warning for a moment.
func (f *fixture) wantStatus(code int, words string) (out string) {
	f.Helper()
	f.waitFor("status says "+words, func() bool {
		var got int
		out, _, got = f.try("m1", "status")
		out = strings.Join(strings.Fields(out), " ")
		return got == code && strings.Contains(out, words)
	})
	return out
}

// replaceSwarm does what some installers do.
func (f *fixture) replaceSwarm() {
	f.Helper()
	f.succeed("m1", "docker swarm leave --force && docker swarm init --advertise-addr 10.99.0.11")
	f.succeed("m1", "docker service create -d --no-resolve-image --name fresh swarmdr/task:1")
}

// TestReplacedSwarm has no kit and no record, as after an upgrade, and follows only what status prints.
func TestReplacedSwarm(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	engines := labtest.Engines(t)
	for name, dockerd := range map[string]string{"newest": engines[max(0, len(engines)-2)], "installed": engines[len(engines)-1]} {
		t.Run(name, func(t *testing.T) { testReplacedSwarm(t, dockerd) })
	}
}

func testReplacedSwarm(t *testing.T, dockerd string) {
	r := newRunbook(t, "only-server", "m1", lab.Options{Managers: 1, Workers: 1, Autolock: true, Dockerd: dockerd})
	r.backups()
	r.succeed("m1", "docker service create -d --no-resolve-image --name web --constraint node.role==manager swarmdr/task:1")
	r.on("m1", "backup", "--mode", "hot")
	old, _, _ := strings.Cut(r.on("m1", "backup", "--mode", "hot"), "\n")
	r.check(os.Remove(filepath.Join(r.node("m1").Dir(), "swarmdr", "cluster.json")))
	r.replaceSwarm()
	r.wantStatus(2, "was replaced")

	a := r.agents()
	a.startAgent("m1")
	a.reportOf("m1", "the replaced swarm", func(h health.Report) bool { return h.Local.ReplacedCluster != "" && h.Quorum.Status == "critical" })
	r.on("m1", "backup", "--mode", "hot")
	r.succeed("m1", "swarmdr quorum | grep \"!! the swarm of m1 was replaced\"")
	r.wantExit(3, "was replaced", "m1", "setup", "--no-agent")
	r.wantPrinted("m1", []string{"snapshot", "show", "latest"}, old)
	before := r.on("m1", "snapshot", "list", "-o", "json")
	r.on("m1", "snapshot", "expire", "--keep-last", "1", "--allow-shrink", "--delete")
	if after := r.on("m1", "snapshot", "list", "-o", "json"); after != before {
		t.Errorf("expire changed the store from\n%s\nto\n%s", before, after)
	}

	plan := regexp.MustCompile("`(swarmdr recover plan[^`]*)`").FindStringSubmatch(r.wantStatus(2, "was replaced"))[1]
	plan = strings.Replace(plan, "FILE", r.identity(), 1)
	token := strings.TrimSpace(r.succeed("m1", "docker swarm join-token -q worker"))
	r.succeed("w1", "docker swarm leave --force && docker swarm join --token "+token+" 10.99.0.11:2377")
	if out, code := r.shell("m1", plan+" 2>&1"); code != 3 || !strings.Contains(out, "has other nodes") {
		t.Fatalf("with a worker in the new swarm: exit code %d: %s", code, out)
	}
	r.succeed("w1", "docker swarm leave --force")
	r.succeed("m1", "docker node rm --force $(docker node ls -q --filter role=worker)")
	for range 2 { // the second plan has the token of the finished recovery
		r.succeed("m1", regexp.MustCompile(`swarmdr recover run --confirm .*`).FindString(r.succeed("m1", plan)))
		r.waitFor("only the old service runs", func() bool {
			out, _ := r.shell("m1", "docker ps --format '{{.Names}}'")
			return strings.Contains(out, "web.1") && !strings.Contains(out, "fresh")
		})
		a.reportOf("m1", "the old swarm", func(h health.Report) bool { return h.Local.ReplacedCluster == "" && h.Quorum.HasQuorum })
		r.replaceSwarm()
		r.wantStatus(2, "was replaced")
	}
}

// TestShrunkSwarmWarns: single_manager no longer applies once a second manager has been seen.
func TestShrunkSwarmWarns(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Workers: 1})
	isSingle := func(want bool) {
		t.Helper()
		f.waitFor("the verdict of one manager", func() bool {
			var q health.Quorum
			out, _, _ := f.try("m1", "quorum", "-o", "json")
			f.decode(out, &q)
			return q.Voters == 1 && q.SingleManager == want
		})
	}
	f.setUp("m1", "--store", f.store(), "--new-kit", filepath.Join(f.dir, "kit.txt"))
	isSingle(true)
	f.wantStatus(1, "all backups are on the disk of m1")
	f.succeed("m1", "docker node promote w1")
	f.waitFor("w1 is a manager", func() bool {
		out, _ := f.shell("m1", "docker node ls")
		return strings.Contains(out, "Reachable")
	})
	f.on("m1", "backup", "--mode", "hot")
	f.wantExit(2, "has 2 managers", "m1", "setup", "--no-agent", "--single-manager")
	f.succeed("m1", "docker node demote w1")
	isSingle(false)
	f.setUp("m1")
	isSingle(false)
	f.setUp("m1", "--single-manager")
	isSingle(true)
}
