package drills_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// processesOf returns all processes in a sandbox's PID namespace.
func processesOf(f *e2e.Fixture, host string) []string {
	f.Helper()
	own, err := os.Readlink(filepath.Join(host, "ns/pid"))
	f.Check(err)
	all, err := filepath.Glob("/proc/[0-9]*")
	f.Check(err)
	var found []string
	for _, p := range all {
		if ns, err := os.Readlink(filepath.Join(p, "ns/pid")); err == nil && ns == own {
			found = append(found, p)
		}
	}
	return found
}

// testDrillKilled kills one running drill and interrupts another. Neither may leave anything behind.
func testDrillKilled(f *e2e.Fixture, node, engine string) {
	f.Helper()
	for _, c := range []struct {
		by   syscall.Signal
		code int
	}{{syscall.SIGKILL, -1}, {syscall.SIGTERM, 130}} {
		b := f.Begin(node, f.DrillArgs(engine)...)
		w := watchDrill(f, b.Cmd.Process.Pid, node)
		processes := processesOf(f, w.path("/proc/1"))
		f.Check(b.Cmd.Process.Signal(c.by))
		out, stderr, code := b.End()
		w.end()
		if code != c.code {
			f.Errorf("%v: exit %d, want %d\n%s%s", c.by, code, c.code, out, stderr)
		}
		if len(processes) < 3 {
			f.Errorf("%v: %d processes were on the host, want its first, dockerd and containerd", c.by, len(processes))
		}
		for _, p := range processes {
			f.WaitFor(p+" is gone", func() bool { return !e2e.Exists(p) })
		}
		wantNoDrill(f, w.host)
	}
}

// testDrillRefused runs drills that verify nothing. Each report must state that.
func testDrillRefused(f *e2e.Fixture, node, engine string, autolock bool) {
	f.Helper()
	empty := "file://" + filepath.Join(f.Dir, "empty")
	args := f.DrillArgs(engine)
	f.WantExit(6, "is empty", node, "drill", "--store", empty, "--identity", f.Identity())
	f.WantExit(1, "dockerd not found", node, append(args, "--dockerd", "/nowhere/dockerd")...)
	f.WantExit(4, "identity", node, "drill", "--store", f.Store())
	f.WantExit(2, "the name must end in", node, append(args, "--report", "r.pdf")...)
	if autolock {
		f.WantExit(4, "unlock key", node, "drill", "--store", f.Store(), "--identity", f.Identity(), "--config", keylessConfig(f, node))
	}
	damageArchive(f)
	f.WantExit(5, "", node, args...)
	last, err := drill.ReadLast(filepath.Join(f.Node(node).Dir(), "swarmdr"))
	f.Check(err)
	if last == nil || last.OK || last.Error == "" {
		f.Errorf("the last drill is %+v", last)
	}
}

func keylessConfig(f *e2e.Fixture, node string) string {
	f.Helper()
	path := filepath.Join(f.Dir, "keyless.yaml")
	f.Write(path, "state_dir: "+filepath.Join(f.Node(node).Dir(), "swarmdr")+"\n")
	return path
}

// damageArchive changes a byte of every archive in the store.
func damageArchive(f *e2e.Fixture) {
	f.Helper()
	archives, err := filepath.Glob(f.StoreDir() + "/*/*/*.age")
	f.Check(err)
	if len(archives) == 0 {
		f.Fatal("no archives")
	}
	for _, path := range archives {
		data, err := os.ReadFile(path)
		f.Check(err)
		data[len(data)/2] ^= 1
		f.Check(os.Chmod(path, 0o600))
		f.Check(os.WriteFile(path, data, 0o600))
	}
}

// TestDrillByAgent has a manager's agent run a scheduled drill. The report, the metrics and the page
// show the result.
func TestDrillByAgent(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.Populate("m1")
	f.Backup("m1", "--mode", "hot")
	a := f.Agents()
	text := "- {name: drill, cron: \"@yearly\", once: true, run: [drill]}\ndrill: {identity_file: " + f.Identity() + "}\n"
	a.Configure(text)
	a.StartAgent("m1")
	run, err := a.RunSchedule("m1", "drill")
	if err != nil || run.Exit != 0 {
		t.Fatalf("%+v, %v\n%s", run, err, a.LogOf("m1"))
	}
	r := a.ReportOf("m1", "the drill", func(r health.Report) bool { return r.Drill != nil })
	if d := r.Drill; !d.OK || d.Recovery <= 0 || d.Recovery >= d.Took || d.Snapshot == "" || len(d.Phases) < 10 {
		t.Errorf("drill %+v", d)
	}
	if text := a.Get("m1", "/metrics"); !strings.Contains(text, "swarmdr_drill_succeeded 1") || !strings.Contains(text, "swarmdr_drill_recovery_seconds ") {
		t.Error("the metrics do not show the drill")
	}
	if text := a.Get("m1", "/"); !strings.Contains(text, "The recovery itself took") {
		t.Error("the page does not show the drill")
	}
	damageArchive(f)
	if run, err := a.RunSchedule("m1", "drill"); err != nil || run.Exit != 5 {
		t.Errorf("of a damaged snapshot: %+v, %v", run, err)
	}
	a.ReportOf("m1", "the drill that failed", func(r health.Report) bool { return !r.Drill.OK && r.Drill.Error != "" })
}

// TestDrillExternalCA drills the snapshot of a joined manager, in a swarm whose external CA is
// unreachable from the sandbox. The drill uses the other recovery method, in which dockerd looks for a
// route that the sandbox lacks.
func TestDrillExternalCA(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.Populate("m1")
	f.MoveCA("m1")
	f.Backup("m2", "--mode", "hot")
	var r drill.Report
	f.Decode(f.On("m2", "drill", "--store", f.Store(), "--identity", f.Identity(), "--unlock-key-file", f.Lab.UnlockKeyFile(), "-o", "json"), &r)
	if !r.OK || r.Method != "rebuild" {
		t.Errorf("method %s, %+v", r.Method, r)
	}
}
