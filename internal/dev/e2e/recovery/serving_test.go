package recovery_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// servingFault breaks one manager of a swarm that keeps its quorum. The operator has to add its flags.
type servingFault struct {
	name  string
	flags []string
	make  func(f *e2e.Fixture, broken, leader string)
}

var servingFaults = []servingFault{
	{"corrupt-wal", nil, (*e2e.Fixture).CorruptWAL},
	{"no-raft-directory", nil, loseRaft},
	{"rolled-back", []string{"--replace"}, rollBack},
}

// TestManagerBroken breaks one of three managers in every way and rejoins it, while a writer keeps
// writing to the others.
func TestManagerBroken(t *testing.T) {
	t.Parallel()
	engines := e2e.InstalledFirst(t)
	for i, fault := range servingFaults {
		t.Run(fault.name, func(t *testing.T) {
			if i > 0 {
				tier.Need(t, tier.E2E)
			}
			on := engines
			if !e2e.InMatrix() { // each fault on a different Docker Engine
				on = engines[i%len(engines):]
			}
			e2e.OnSwarms(t, on, e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) { breakAndReplace(t, c, fault) })
		})
	}
}

func breakAndReplace(t *testing.T, c e2e.SwarmCase, fault servingFault) {
	f, leader, others, acked := establish(t, c.Lab(3, 0))
	broken, steward := others[0], others[1]
	f.Label(leader, broken)
	fault.make(f, broken, leader)
	w := writeOn(f, leader)

	flags := []string{"--dir", f.Node(broken).SwarmDir(), "--manager", steward + "=" + f.Node(steward).DockerHost()}
	if len(fault.flags) > 0 {
		f.WantExit(3, "may come back by itself", broken, append([]string{"recover", "plan"}, flags...)...)
		flags = append(flags, fault.flags[0], broken)
	}
	rejoinBroken(f, broken, flags)
	acked = append(acked, w.stop()...)

	f.WantManagers(leader)
	f.WantSecrets(broken, acked)
	f.WantKey(leader, c.Autolock)
	wantLabel(f, leader, broken)
	if n := len(f.Nodes(leader)); n != 3 {
		f.Errorf("%d node objects", n)
	}
	f.WantExit(3, "the swarm has its quorum: 3 of 3", broken, "recover", "plan")
	f.WantAside(broken)
}

// rejoinBroken plans, runs, and runs again.
func rejoinBroken(f *e2e.Fixture, broken string, flags []string) {
	f.Helper()
	plan := f.Plan(broken, flags)
	run := append([]string{"recover", "run", "--confirm", plan.Token}, flags...)
	out := f.On(broken, run...)
	if strings.Contains(out, "[ ]") || !strings.Contains(out, "finished") {
		f.Errorf("unfinished:\n%s", out)
	}
	f.WantSameReport(broken, run, out)
	f.Logf("%s", out)
}

// steadyWriter creates secrets one after the other until it is stopped.
type steadyWriter struct {
	*e2e.Fixture
	cancel context.CancelFunc
	done   chan struct{}
	acked  []string
	gap    time.Duration // the longest time without an acknowledgement
	failed []error
}

func writeOn(f *e2e.Fixture, node string) *steadyWriter {
	ctx, cancel := context.WithCancel(f.Context())
	w := &steadyWriter{Fixture: f, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(w.done)
		last := time.Now()
		for i := 0; ctx.Err() == nil; i++ {
			id, err := f.Secret(node, fmt.Sprintf("written-%d", i))
			if err != nil {
				w.failed = append(w.failed, err)
			} else {
				w.acked, w.gap, last = append(w.acked, id), max(w.gap, time.Since(last)), time.Now()
			}
			time.Sleep(20 * time.Millisecond)
		}
	}()
	return w
}

// longestRefusal is how long a writer may be without an answer while a manager of three
// is replaced: two elections, on a busy machine.
const longestRefusal = 40 * time.Second

func (w *steadyWriter) stop() []string {
	w.Helper()
	w.cancel()
	<-w.done
	w.Logf("%d secrets acknowledged, %d refused, at most %s without an answer", len(w.acked), len(w.failed), w.gap.Round(time.Millisecond))
	if len(w.acked) == 0 || w.gap > longestRefusal {
		w.Errorf("the swarm did not serve all the while: %v", w.failed)
	}
	return w.acked
}
