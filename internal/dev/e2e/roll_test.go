package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestRoll tests rolling backups of one swarm, with and without faults.
func TestRoll(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newSharedFixture(t, swarmCase{autolock: true})
	f.populate("m1")
	t.Run("two at once", func(t *testing.T) { f.with(t).testTwoRollers() })
	t.Run("hot", func(t *testing.T) { f.with(t).testHotRoll() })
	t.Run("holder killed", func(t *testing.T) { f.with(t).testHolderKilled(10 * time.Second) })
	t.Run("partition", func(t *testing.T) { f.with(t).testRollPartition() })
	t.Run("one down", func(t *testing.T) { f.with(t).testOneOfThreeDown() })
	t.Run("Trap10LeaseLostMidUpload", func(t *testing.T) { f.with(t).testLeaseLostMidUpload() })
}

// TestRollOverMany tests rolling backups with more managers.
func TestRollOverMany(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, func(t *testing.T, c swarmCase) {
		for _, managers := range []int{3, 4, 5, 7} {
			t.Run(fmt.Sprint(managers), func(t *testing.T) {
				f := newFixture(t, c.lab(managers, 1))
				f.testTwoRollers()
				f.testHolderKilled(lease.TTL)
				if managers >= 5 {
					f.testOneOfManyDown()
				}
				f.testRollPartition()
			})
		}
	})
}

// rolling is a running roller.
type rolling struct {
	*fixture
	cmd       *exec.Cmd
	out, errs bytes.Buffer
}

func (f *fixture) roller(through string) roller {
	return roller{
		Lab: f.lab.Dir(), Through: through, Mode: snapshot.Cold, TTL: 10 * time.Second,
		Backup: []string{"--store", f.store(), "--recipient", f.recipient},
	}
}

func (f *fixture) roll(r roller) *rolling {
	f.Helper()
	text, err := json.Marshal(r)
	f.check(err)
	p := &rolling{fixture: f, cmd: exec.Command(os.Args[0])}
	p.cmd.Env = append(os.Environ(), rollerEnv+"="+string(text))
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.errs
	f.check(p.cmd.Start())
	f.Cleanup(p.end)
	return p
}

// end stops the roller, and logs its output if the test failed.
func (p *rolling) end() {
	if p.cmd.ProcessState == nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
	}
	if p.Failed() {
		p.Logf("a roller said:\n%s%s", p.errs.String(), p.out.String())
	}
}

// wait returns the roller's output and exit code.
func (p *rolling) wait() (backup.RollResult, string, int) {
	p.Helper()
	if err := p.cmd.Wait(); err != nil && p.cmd.ProcessState == nil {
		p.Fatal(err)
	}
	var r backup.RollResult
	p.decode(p.out.String(), &r)
	return r, p.errs.String(), p.cmd.ProcessState.ExitCode()
}

func (p *rolling) wantDone() {
	p.Helper()
	r, stderr, code := p.wait()
	if code != 0 {
		p.Fatalf("roller: exit %d\n%s", code, stderr)
	}
	for _, m := range r.Managers {
		if m.State != backup.StateDone || m.Snapshot == "" || m.Up != (r.Mode == snapshot.Cold) {
			p.Errorf("%+v", m)
		}
		p.Logf("%s: down %.1f s, took %.1f s", m.Hostname, m.Down.Seconds(), m.Took.Seconds())
	}
}

// held returns the holder of the swarm's lease. It waits for a leader.
func (f *fixture) held(node string) (h lease.Holder) {
	f.Helper()
	c, err := engine.Connect(f.node(node).DockerHost(), engine.Options{})
	f.check(err)
	defer c.Close()
	f.waitFor("the lease can be read on "+node, func() bool {
		h, err = lease.Current(f.Context(), c)
		return err == nil
	})
	return h
}

func (f *fixture) wantAllUp() {
	f.Helper()
	f.waitFor("all managers are reachable and one leads", func() bool {
		return !slices.ContainsFunc(f.managers(), func(name string) bool {
			d := f.verdict(name) // a reconnected manager may still depose the leader
			return d.Reachable != len(f.managers()) || d.Leader == ""
		})
	})
}

// verdict is empty while there is no leader.
func (f *fixture) verdict(node string) quorum.Verdict {
	f.Helper()
	c, err := engine.Connect(f.node(node).DockerHost(), engine.Options{})
	f.check(err)
	defer c.Close()
	view, _ := c.Quorum(context.WithoutCancel(f.Context())) // also called during cleanup
	return quorum.Judge(view)
}

// wantOneDown waits until the swarm reports one manager as down.
func (f *fixture) wantOneDown() {
	f.Helper()
	f.awaitReachable(len(f.managers()) - 1)
}

// awaitReachable waits until m1's API reports that many reachable managers and a leader. Exit code 0
// of `quorum` would be too strict: 20.10.24 may leave 7946 closed for minutes after an unlock.
func (f *fixture) awaitReachable(managers int) {
	f.Helper()
	f.waitFor(fmt.Sprintf("%d managers are reachable", managers), func() bool {
		d := f.verdict("m1")
		return d.Reachable == managers && d.Leader != ""
	})
}

// testTwoRollers starts two rollers at once. One backs up all managers, the leader last, and the other
// names the holder of the lease. Neither uses the manager that is stopped first, which may be down
// before the first request.
func (f *fixture) testTwoRollers() {
	f.wantAllUp()
	order := f.stopOrder()
	leader := order[len(order)-1]
	w := f.watch()
	through := []string{leader, order[1]}
	two := []*rolling{f.roll(f.roller(through[0])), f.roll(f.roller(through[1]))}
	var winner *backup.RollResult
	for i, p := range two {
		r, stderr, code := p.wait()
		switch {
		case code == 0 && winner == nil:
			winner = &r
		case code != 3 || !strings.Contains(stderr, fmt.Sprintf("held by %s for a rolling backup", through[1-i])):
			f.Errorf("roller %d: exit %d\n%s", i+1, code, stderr)
		}
	}
	w.end(1, f.managers()...)
	if winner == nil {
		f.Fatal("nobody rolled")
	}
	last := winner.Managers[len(winner.Managers)-1]
	if len(winner.Managers) != len(f.managers()) || last.Hostname != leader {
		f.Errorf("the leader %s was not the last: %+v", leader, winner.Managers)
	}
	for _, m := range winner.Managers {
		f.Logf("%s: down %.1f s, took %.1f s", m.Hostname, m.Down.Seconds(), m.Took.Seconds())
		f.on("w1", "snapshot", "verify", m.Snapshot, "--store", f.store())
	}
	if h := f.held("m1"); !h.Free() {
		f.Errorf("the lease is still held: %v", h)
	}
}

// stopOrder returns the managers in the order in which a roller stops them.
func (f *fixture) stopOrder() (names []string) {
	f.Helper()
	d := f.verdict("m1")
	for _, id := range d.StopOrder() {
		i := slices.IndexFunc(d.View.Voters, func(v quorum.Voter) bool { return v.ID == id })
		names = append(names, d.View.Voters[i].Hostname)
	}
	return names
}

func (f *fixture) testHotRoll() {
	w := f.watch()
	r := f.roller("m1")
	r.Mode = "hot"
	f.roll(r).wantDone()
	w.end(0)
}
