package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// processesOf returns all processes in a sandbox's PID namespace.
func (f *fixture) processesOf(host string) []string {
	f.Helper()
	own, err := os.Readlink(filepath.Join(host, "ns/pid"))
	f.check(err)
	all, err := filepath.Glob("/proc/[0-9]*")
	f.check(err)
	var found []string
	for _, p := range all {
		if ns, err := os.Readlink(filepath.Join(p, "ns/pid")); err == nil && ns == own {
			found = append(found, p)
		}
	}
	return found
}

// testDrillKilled kills one running drill and interrupts another. Neither may leave anything behind.
func (f *fixture) testDrillKilled(node, engine string) {
	f.Helper()
	for _, c := range []struct {
		by   syscall.Signal
		code int
	}{{syscall.SIGKILL, -1}, {syscall.SIGTERM, 130}} {
		b := f.begin(node, f.drillArgs(engine)...)
		w := f.watchDrill(b.cmd.Process.Pid, node)
		processes := f.processesOf(w.path("/proc/1"))
		f.check(b.cmd.Process.Signal(c.by))
		out, stderr, code := b.end()
		w.end()
		if code != c.code {
			f.Errorf("%v: exit %d, want %d\n%s%s", c.by, code, c.code, out, stderr)
		}
		if len(processes) < 3 {
			f.Errorf("%v: %d processes were on the host, want its first, dockerd and containerd", c.by, len(processes))
		}
		for _, p := range processes {
			f.waitFor(p+" is gone", func() bool { return !exists(p) })
		}
		f.wantNoDrill(w.host)
	}
}

// testDrillRefused runs drills that verify nothing. Each report must state that.
func (f *fixture) testDrillRefused(node, engine string, autolock bool) {
	f.Helper()
	empty := "file://" + filepath.Join(f.dir, "empty")
	args := f.drillArgs(engine)
	f.wantExit(6, "is empty", node, "drill", "--store", empty, "--identity", f.identity())
	f.wantExit(1, "dockerd not found", node, append(args, "--dockerd", "/nowhere/dockerd")...)
	f.wantExit(4, "identity", node, "drill", "--store", f.store())
	f.wantExit(2, "the name must end in", node, append(args, "--report", "r.pdf")...)
	if autolock {
		f.wantExit(4, "unlock key", node, "drill", "--store", f.store(), "--identity", f.identity(), "--config", f.keylessConfig(node))
	}
	f.damageArchive()
	f.wantExit(5, "", node, args...)
	last, err := drill.ReadLast(filepath.Join(f.node(node).Dir(), "swarmdr"))
	f.check(err)
	if last == nil || last.OK || last.Error == "" {
		f.Errorf("the last drill is %+v", last)
	}
}

func (f *fixture) keylessConfig(node string) string {
	f.Helper()
	path := filepath.Join(f.dir, "keyless.yaml")
	f.write(path, "state_dir: "+filepath.Join(f.node(node).Dir(), "swarmdr")+"\n")
	return path
}

// damageArchive changes a byte of every archive in the store.
func (f *fixture) damageArchive() {
	f.Helper()
	archives, err := filepath.Glob(f.storeDir() + "/*/*/*.age")
	f.check(err)
	if len(archives) == 0 {
		f.Fatal("no archives")
	}
	for _, path := range archives {
		data, err := os.ReadFile(path)
		f.check(err)
		data[len(data)/2] ^= 1
		f.check(os.Chmod(path, 0o600))
		f.check(os.WriteFile(path, data, 0o600))
	}
}

// TestDrillByAgent has a manager's agent run a scheduled drill. The report, the metrics and the page
// show the result.
func TestDrillByAgent(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.populate("m1")
	f.backup("m1", "--mode", "hot")
	a := f.agents()
	text := "- {name: drill, cron: \"@yearly\", once: true, run: [drill]}\ndrill: {identity_file: " + f.identity() + "}\n"
	a.configure(text)
	a.startAgent("m1")
	run, err := a.runSchedule("m1", "drill")
	if err != nil || run.Exit != 0 {
		t.Fatalf("%+v, %v\n%s", run, err, a.log("m1"))
	}
	r := a.reportOf("m1", "the drill", func(r health.Report) bool { return r.Drill != nil })
	if d := r.Drill; !d.OK || d.Recovery <= 0 || d.Recovery >= d.Took || d.Snapshot == "" || len(d.Phases) < 10 {
		t.Errorf("drill %+v", d)
	}
	if text := a.get("m1", "/metrics"); !strings.Contains(text, "swarmdr_drill_succeeded 1") || !strings.Contains(text, "swarmdr_drill_recovery_seconds ") {
		t.Error("the metrics do not show the drill")
	}
	if text := a.get("m1", "/"); !strings.Contains(text, "The recovery itself took") {
		t.Error("the page does not show the drill")
	}
	f.damageArchive()
	if run, err := a.runSchedule("m1", "drill"); err != nil || run.Exit != 5 {
		t.Errorf("of a damaged snapshot: %+v, %v", run, err)
	}
	a.reportOf("m1", "the drill that failed", func(r health.Report) bool { return !r.Drill.OK && r.Drill.Error != "" })
}

// TestDrillExternalCA drills the snapshot of a joined manager, in a swarm whose external CA is
// unreachable from the sandbox. The drill uses the other recovery method, in which dockerd looks for a
// route that the sandbox lacks.
func TestDrillExternalCA(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.populate("m1")
	f.moveCA("m1")
	f.backup("m2", "--mode", "hot")
	var r drill.Report
	f.decode(f.on("m2", "drill", "--store", f.store(), "--identity", f.identity(), "--unlock-key-file", f.lab.UnlockKeyFile(), "-o", "json"), &r)
	if !r.OK || r.Method != "rebuild" {
		t.Errorf("method %s, %+v", r.Method, r)
	}
}
