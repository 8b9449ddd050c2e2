package e2e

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
	f := newLoneFixture(t, lab.Options{Managers: 3, Workers: 2, Autolock: true, Dockerd: oldest})
	p := f.withAutopilot(fmt.Sprintf("mode: act, managers: 3, replace_after: %v", 15*minute))
	p.populate("m1")
	end := time.Now().Add(60 * minute)
	for _, trouble := range []struct {
		name string
		run  func(leader, follower string)
	}{
		{"a slow disk", func(_, follower string) { p.slowDisk(follower, 16*minute) }},
		{"flapping links", func(leader, _ string) { p.flap(leader, 3*minute, 18*minute) }},
		{"a long reboot", func(leader, _ string) { p.reboot(leader, 10*minute) }},
		{"a rolling cold backup", func(leader, _ string) { p.on(leader, "backup", "--all", "--lock-wait", "1m") }},
		{"an upgrade of all engines", func(string, string) { p.upgradeAll(newest) }},
		{"the leader's slow disk", func(leader, _ string) { p.slowDisk(leader, max(time.Until(end), 2*minute)) }},
	} {
		voters := p.awaitVoters()
		t.Logf("%s  %s", time.Now().Format(time.TimeOnly), trouble.name)
		trouble.run(voters[0], voters[1])
		leader := p.awaitWhole()
		if events := p.report(leader).Autopilot.Journal.Events; len(events) > 0 {
			t.Fatalf("needless steps: %v", events)
		}
	}
	p.setAutopilot(briskPilot)
	p.loseHost("m2")
	if voters := p.awaitVoters(); !slices.Contains(voters, "w2") {
		t.Errorf("the managers are %v, want the spare of the same zone", voters)
	}
}

// flap repeatedly partitions a manager, and reconnects it for a few seconds in between.
func (p *piloted) flap(name string, away, total time.Duration) {
	for end := time.Now().Add(total); time.Now().Before(end); {
		p.check(p.lab.Partition(name))
		time.Sleep(away)
		p.check(p.lab.Heal())
		time.Sleep(10 * time.Second)
	}
}

// slowDisk has strace delay each sync of a manager's log by two seconds, amid writes.
func (p *piloted) slowDisk(name string, total time.Duration) {
	trace := filepath.Join(p.TempDir(), "syncs")
	cmd := exec.Command("strace", "-f", "-qq", "-o", trace, "-e", "trace=fdatasync", "-e", "signal=none",
		"-e", "inject=fdatasync:delay_enter=2s", "-p", strconv.Itoa(p.node(name).PID()))
	cmd.Stderr = os.Stderr
	p.check(cmd.Start())
	for end := time.Now().Add(total); time.Now().Before(end); time.Sleep(5 * time.Second) {
		_, _ = p.secret(name, fmt.Sprint("slow-", time.Now().UnixNano())) // it may time out
	}
	p.check(cmd.Process.Signal(syscall.SIGINT))
	_ = cmd.Wait() // the signal terminates it
	if p.read(trace) == "" {
		p.Error("no sync was delayed")
	}
}

func (p *piloted) reboot(name string, away time.Duration) {
	p.loseHost(name)
	time.Sleep(away)
	p.bootHost(name)
	p.unlock(name)
}

func (p *piloted) upgradeAll(dockerd string) {
	for _, name := range p.hosts {
		p.stop(name)
		p.newEngine(name, dockerd)
		p.run(exec.Command(exe, "lab", "start", "--dir", p.lab.Dir(), name))
		p.unlock(name)
		p.awaitVoters()
	}
}
