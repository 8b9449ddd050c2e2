package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookOnlyServer takes one server through all sections.
func runbookOnlyServer(t *testing.T) {
	r := newRunbook(t, "only-server", "m1", lab.Options{Managers: 1, Autolock: true})
	r.BeforeSetup()
	bare := r.BareConfigs()
	mountStore(r.Fixture)
	r.Words["KITFILE"] = filepath.Join(r.Dir, "kit.txt")
	r.Succeed("m1", "printf x | docker secret create old -")
	r.SetUp("m1", "--store", r.Store(), "--new-kit", r.Words["KITFILE"], "--single-manager=false")
	wantStatus(r.Fixture, 1, "swarmdr setup --single-manager")
	part(r, "Before anything happens", func(s string) { r.At(s, "swarmdr setup").Flags = " --no-agent" })
	wantGreen(r, "Confirm the problem")

	r.Stop("m1")
	symptom(r, "m1", "swarmdr status")
	part(r, "The server is broken", func(s string) { r.At(s, "swarmdr status").Code = 2 })

	r.Start("m1")
	r.LoseWithSettings(bare)
	part(r, "The server is lost", nil)
	wantGreen(r, "Verify the result")

	replaceSwarm(r.Fixture)
	symptom(r, "m1", "swarmdr status")
	part(r, "The swarm was replaced", func(s string) { r.At(s, "swarmdr recover plan").Said = []string{"Its services stop: fresh."} })
	r.Succeed("m1", "docker secret inspect old")
	wantGreen(r, "Verify the result")
	r.Follow("Roll back")
	r.WaitFor("the new swarm is back", func() bool {
		_, code := r.Shell("m1", "docker service inspect fresh")
		return code == 0
	})
	wantStatus(r.Fixture, 2, "was replaced")

	part(r, "Keep the new swarm", func(s string) {
		accept := r.At(s, "swarmdr recover accept")
		accept.Said = []string{"kit create --new-anchor"}
		accept.After = func() { wantStatus(r.Fixture, 1, "belongs to its earlier swarm") }
		r.At(s, "swarmdr kit create").Flags = " --out " + filepath.Join(r.Dir, "new-kit.txt")
	})
	r.On("m1", "kit", "check", "--kit", filepath.Join(r.Dir, "new-kit.txt"))
	r.On("m1", "kit", "check", "--kit", r.Words["KITFILE"])
	wantStatus(r.Fixture, 1, "the image of service fresh has no backup")
	r.On("m1", "volume", "policy", "--exclude", "image:"+lab.TaskImage)
	wantGreen(r, "Verify the result")
}

// part follows one part of What to do, with the notes that annotate adds.
func part(r *e2e.Runbook, title string, annotate func(section string)) {
	r.Helper()
	r.Notes = nil
	if annotate != nil {
		annotate("What to do/" + title)
	}
	r.Follow("What to do/" + title)
	r.Notes = nil
}

// wantGreen follows a section with an agent running, once the status is ok.
func wantGreen(r *e2e.Runbook, section string) {
	r.Helper()
	a := r.Agents()
	a.StartAgent("m1")
	wantStatus(r.Fixture, 0, "the only manager is running")
	r.Follow(section)
	r.On("m1", "quorum")
	a.EndAgent("m1", syscall.SIGTERM)
}

// mountStore puts the store on a file system of its own.
func mountStore(f *e2e.Fixture) {
	f.Helper()
	f.Check(os.MkdirAll(f.StoreDir(), 0o700))
	f.Check(syscall.Mount("tmpfs", f.StoreDir(), "tmpfs", 0, ""))
	f.Cleanup(func() { _ = syscall.Unmount(f.StoreDir(), syscall.MNT_DETACH) })
}

// wantStatus waits for an exit code and a text. A busy machine may cause a warning for a moment.
func wantStatus(f *e2e.Fixture, code int, words string) {
	f.Helper()
	f.AwaitStatusOf("m1", words, func(s e2e.Status) bool { return s.Exit == code && s.Reports(words) })
}

// replaceSwarm does what some installers do.
func replaceSwarm(f *e2e.Fixture) {
	f.Helper()
	f.Succeed("m1", "docker swarm leave --force && docker swarm init --advertise-addr 10.99.0.11")
	f.Succeed("m1", "docker service create -d --no-resolve-image --name fresh swarmdr/task:1")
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
	backups(r)
	r.Succeed("m1", "docker service create -d --no-resolve-image --name web --constraint node.role==manager swarmdr/task:1")
	r.On("m1", "backup", "--mode", "hot")
	old, _, _ := strings.Cut(r.On("m1", "backup", "--mode", "hot"), "\n")
	r.Check(os.Remove(filepath.Join(r.Node("m1").Dir(), "swarmdr", "cluster.json")))
	replaceSwarm(r.Fixture)
	wantStatus(r.Fixture, 2, "was replaced")

	a := r.Agents()
	a.StartAgent("m1")
	a.ReportOf("m1", "the replaced swarm", func(h health.Report) bool { return h.Local.ReplacedCluster != "" && h.Quorum.Status == "critical" })
	r.On("m1", "backup", "--mode", "hot")
	r.Succeed("m1", "swarmdr quorum | grep \"!! the swarm of m1 was replaced\"")
	r.WantExit(3, "was replaced", "m1", "setup", "--no-agent")
	r.WantPrinted("m1", []string{"snapshot", "show", "latest"}, old)
	before := r.On("m1", "snapshot", "list", "-o", "json")
	r.On("m1", "snapshot", "expire", "--keep-last", "1", "--allow-shrink", "--delete")
	if after := r.On("m1", "snapshot", "list", "-o", "json"); after != before {
		t.Errorf("expire changed the store from\n%s\nto\n%s", before, after)
	}

	wantStatus(r.Fixture, 2, "was replaced")
	screen, _ := r.Shell("m1", "swarmdr status")
	plan := regexp.MustCompile("swarmdr recover plan[^`\n]*").FindString(screen)
	plan = strings.Replace(plan, "FILE", r.Identity(), 1)
	token := strings.TrimSpace(r.Succeed("m1", "docker swarm join-token -q worker"))
	r.Succeed("w1", "docker swarm leave --force && docker swarm join --token "+token+" 10.99.0.11:2377")
	if out, code := r.Shell("m1", plan+" 2>&1"); code != 3 || !strings.Contains(out, "has other nodes") {
		t.Fatalf("with a worker in the new swarm: exit code %d: %s", code, out)
	}
	r.Succeed("w1", "docker swarm leave --force")
	r.Succeed("m1", "docker node rm --force $(docker node ls -q --filter role=worker)")
	for range 2 { // the second plan has the token of the finished recovery
		r.Succeed("m1", regexp.MustCompile(`swarmdr recover run --confirm .*`).FindString(r.Succeed("m1", plan)))
		r.WaitFor("only the old service runs", func() bool {
			out, _ := r.Shell("m1", "docker ps --format '{{.Names}}'")
			return strings.Contains(out, "web.1") && !strings.Contains(out, "fresh")
		})
		a.ReportOf("m1", "the old swarm", func(h health.Report) bool { return h.Local.ReplacedCluster == "" && h.Quorum.HasQuorum })
		replaceSwarm(r.Fixture)
		wantStatus(r.Fixture, 2, "was replaced")
	}
}

// TestShrunkSwarmWarns: single_manager no longer applies once a second manager has been seen.
func TestShrunkSwarmWarns(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Workers: 1})
	isSingle := func(want bool) {
		t.Helper()
		f.WaitFor("the verdict of one manager", func() bool {
			var q health.Quorum
			out, _, _ := f.Try("m1", "quorum", "-o", "json")
			f.Decode(out, &q)
			return q.Voters == 1 && q.SingleManager == want
		})
	}
	f.SetUp("m1", "--store", f.Store(), "--new-kit", filepath.Join(f.Dir, "kit.txt"))
	isSingle(true)
	wantStatus(f, 1, "all backups are on the disk of m1")
	f.Succeed("m1", "docker node promote w1")
	f.WaitFor("w1 is a manager", func() bool {
		out, _ := f.Shell("m1", "docker node ls")
		return strings.Contains(out, "Reachable")
	})
	f.On("m1", "backup", "--mode", "hot")
	f.WantExit(2, "has 2 managers", "m1", "setup", "--no-agent", "--single-manager")
	f.Succeed("m1", "docker node demote w1")
	isSingle(false)
	f.SetUp("m1")
	isSingle(false)
	f.SetUp("m1", "--single-manager")
	isSingle(true)
}
