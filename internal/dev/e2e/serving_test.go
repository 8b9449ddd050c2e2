package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// servingFault breaks one manager of a swarm that keeps its quorum. The operator has to add its flags.
type servingFault struct {
	name  string
	flags []string
	make  func(f *fixture, broken, leader string)
}

var servingFaults = []servingFault{
	{"corrupt-wal", nil, (*fixture).corruptWAL},
	{"no-raft-directory", nil, (*fixture).loseRaft},
	{"rolled-back", []string{"--replace"}, (*fixture).rollBack},
}

// TestManagerBroken breaks one of three managers in every way and rejoins it, while a writer keeps
// writing to the others.
func TestManagerBroken(t *testing.T) {
	t.Parallel()
	engines := installedFirst(t)
	for i, fault := range servingFaults {
		t.Run(fault.name, func(t *testing.T) {
			if i > 0 {
				tier.Need(t, tier.E2E)
			}
			on := engines
			if !inMatrix() { // each fault on a different Docker Engine
				on = engines[i%len(engines):]
			}
			onSwarms(t, on, autolockFirst, func(t *testing.T, c swarmCase) { breakAndReplace(t, c, fault) })
		})
	}
}

func breakAndReplace(t *testing.T, c swarmCase, fault servingFault) {
	f, leader, others, acked := establish(t, c.lab(3, 0))
	broken, steward := others[0], others[1]
	f.label(leader, broken)
	fault.make(f, broken, leader)
	w := f.writeOn(leader)

	flags := []string{"--dir", f.node(broken).SwarmDir(), "--manager", steward + "=" + f.node(steward).DockerHost()}
	if len(fault.flags) > 0 {
		f.wantExit(3, "may come back by itself", broken, append([]string{"recover", "plan"}, flags...)...)
		flags = append(flags, fault.flags[0], broken)
	}
	f.rejoinBroken(broken, flags)
	acked = append(acked, w.stop()...)

	f.wantManagers(leader)
	f.wantSecrets(broken, acked)
	f.wantKey(leader, c.autolock)
	f.wantLabel(leader, broken)
	if n := len(f.nodes(leader)); n != 3 {
		f.Errorf("%d node objects", n)
	}
	f.wantExit(3, "the swarm has its quorum: 3 of 3", broken, "recover", "plan")
	f.wantAside(broken)
}

// rejoinBroken plans, runs, and runs again.
func (f *fixture) rejoinBroken(broken string, flags []string) {
	f.Helper()
	plan := f.plan(broken, flags)
	run := append([]string{"recover", "run", "--confirm", plan.Token}, flags...)
	out := f.on(broken, run...)
	if strings.Contains(out, "[ ]") || !strings.Contains(out, "finished") {
		f.Errorf("unfinished:\n%s", out)
	}
	if again := f.on(broken, run...); again != out {
		f.Errorf("a second run said\n%s", again)
	}
	f.Logf("%s", out)
}

// wantAside looks for the old directory of the broken manager, which
// `recover status` names.
func (f *fixture) wantAside(broken string) {
	f.Helper()
	aside, err := filepath.Glob(f.node(broken).SwarmDir() + ".swarmdr-old-*/certificates/swarm-node.key")
	if err != nil || len(aside) != 1 {
		f.Fatalf("set aside: %v, %v", aside, err)
	}
	if out := f.on(broken, "recover", "status"); !strings.Contains(out, filepath.Dir(filepath.Dir(aside[0]))) {
		f.Errorf("status does not name %s:\n%s", aside[0], out)
	}
}

// steadyWriter creates secrets one after the other until it is stopped.
type steadyWriter struct {
	*fixture
	cancel context.CancelFunc
	done   chan struct{}
	acked  []string
	gap    time.Duration // the longest time without an acknowledgement
	failed []error
}

func (f *fixture) writeOn(node string) *steadyWriter {
	ctx, cancel := context.WithCancel(f.Context())
	w := &steadyWriter{fixture: f, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(w.done)
		last := time.Now()
		for i := 0; ctx.Err() == nil; i++ {
			id, err := f.secret(node, fmt.Sprintf("written-%d", i))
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
