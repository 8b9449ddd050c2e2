package agents_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

var soakMinute = flag.Duration("autopilot.minute", time.Minute, "how long a minute of the autopilot's hour of trouble lasts")

// TestAutopilotUnderFaults injects transient faults for an hour. The autopilot must not act, although
// links flap and a disk is slow for longer than replace_after. Finally it must replace a manager that
// is really lost, which shows that it was active.
func TestAutopilotUnderFaults(t *testing.T) {
	tier.Need(t, tier.Soak)
	engines, minute := labtest.Engines(t), *soakMinute
	newest, oldest := engines[len(engines)-2], engines[len(engines)-1]
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 3, Workers: 2, Autolock: true, Dockerd: oldest})
	p := f.WithAutopilot(fmt.Sprintf("mode: act, managers: 3, replace_after: %v", 15*minute))
	p.Populate("m1")
	end := time.Now().Add(60 * minute)
	for _, trouble := range []struct {
		name string
		run  func(leader, follower string)
	}{
		{"a slow disk", func(_, follower string) { slowDisk(p, follower, 16*minute) }},
		{"flapping links", func(leader, _ string) { flap(p, leader, 3*minute, 18*minute) }},
		{"a long reboot", func(leader, _ string) { reboot(p, leader, 10*minute) }},
		{"a rolling cold backup", func(leader, _ string) { p.On(leader, "backup", "--all", "--lock-wait", "1m") }},
		{"an upgrade of all engines", func(string, string) { upgradeAll(p, newest) }},
		{"the leader's slow disk", func(leader, _ string) { slowDisk(p, leader, max(time.Until(end), 2*minute)) }},
	} {
		voters := awaitVoters(p)
		t.Logf("%s  %s", time.Now().Format(time.TimeOnly), trouble.name)
		trouble.run(voters[0], voters[1])
		leader := awaitWhole(p)
		if events := p.Report(leader).Autopilot.Journal.Events; len(events) > 0 {
			t.Fatalf("needless steps: %v", events)
		}
	}
	p.SetAutopilot(e2e.BriskPilot)
	loseHost(p, "m2")
	if voters := awaitVoters(p); !slices.Contains(voters, "w2") {
		t.Errorf("the managers are %v, want the spare of the same zone", voters)
	}
}

// flap repeatedly partitions a manager, and reconnects it for a few seconds in between.
func flap(p *e2e.Piloted, name string, away, total time.Duration) {
	for end := time.Now().Add(total); time.Now().Before(end); {
		p.Check(p.Lab.Partition(name))
		time.Sleep(away)
		p.Check(p.Lab.Heal())
		time.Sleep(10 * time.Second)
	}
}

// slowDisk has strace delay each sync of a manager's log by two seconds, amid writes.
func slowDisk(p *e2e.Piloted, name string, total time.Duration) {
	trace := filepath.Join(p.TempDir(), "syncs")
	cmd := exec.Command("strace", "-f", "-qq", "-o", trace, "-e", "trace=fdatasync", "-e", "signal=none",
		"-e", "inject=fdatasync:delay_enter=2s", "-p", strconv.Itoa(p.Node(name).PID()))
	cmd.Stderr = os.Stderr
	p.Check(cmd.Start())
	for end := time.Now().Add(total); time.Now().Before(end); time.Sleep(5 * time.Second) {
		_, _ = p.Secret(name, fmt.Sprint("slow-", time.Now().UnixNano())) // it may time out
	}
	p.Check(cmd.Process.Signal(syscall.SIGINT))
	_ = cmd.Wait() // the signal terminates it
	if p.Read(trace) == "" {
		p.Error("no sync was delayed")
	}
}

func reboot(p *e2e.Piloted, name string, away time.Duration) {
	loseHost(p, name)
	time.Sleep(away)
	bootHost(p, name)
	p.Unlock(name)
}

func upgradeAll(p *e2e.Piloted, dockerd string) {
	for _, name := range p.Hosts {
		p.Stop(name)
		p.NewEngine(name, dockerd)
		p.MustRun(exec.Command(e2e.Exe, "lab", "start", "--dir", p.Lab.Dir(), name))
		p.Unlock(name)
		awaitVoters(p)
	}
}
