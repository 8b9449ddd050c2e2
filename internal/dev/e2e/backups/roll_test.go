package backups_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestRoll tests rolling backups of one swarm, with and without faults.
func TestRoll(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewSharedFixture(t, e2e.SwarmCase{Autolock: true})
	f.Populate("m1")
	t.Run("two at once", func(t *testing.T) { testTwoRollers(f.With(t)) })
	t.Run("hot", func(t *testing.T) { testHotRoll(f.With(t)) })
	t.Run("holder killed", func(t *testing.T) { testHolderKilled(f.With(t), 10*time.Second) })
	t.Run("partition", func(t *testing.T) { testRollPartition(f.With(t)) })
	t.Run("one down", func(t *testing.T) { testOneOfThreeDown(f.With(t)) })
	t.Run("Trap10LeaseLostMidUpload", func(t *testing.T) { testLeaseLostMidUpload(f.With(t)) })
}

// TestRollOverMany tests rolling backups with more managers.
func TestRollOverMany(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		for _, managers := range []int{3, 4, 5, 7} {
			t.Run(fmt.Sprint(managers), func(t *testing.T) {
				f := e2e.NewFixture(t, c.Lab(managers, 1))
				testTwoRollers(f)
				testHolderKilled(f, lease.TTL)
				if managers >= 5 {
					testOneOfManyDown(f)
				}
				testRollPartition(f)
			})
		}
	})
}

// rolling is a running roller.
type rolling struct {
	*e2e.Fixture
	cmd       *exec.Cmd
	out, errs bytes.Buffer
}

func roller(f *e2e.Fixture, through string) e2e.Roller {
	return e2e.Roller{
		Lab: f.Lab.Dir(), Through: through, Mode: snapshot.Cold, TTL: 10 * time.Second,
		Backup: []string{"--store", f.Store(), "--recipient", f.Recipient},
	}
}

func roll(f *e2e.Fixture, r e2e.Roller) *rolling {
	f.Helper()
	text, err := json.Marshal(r)
	f.Check(err)
	p := &rolling{Fixture: f, cmd: exec.Command(os.Args[0])}
	p.cmd.Env = append(os.Environ(), e2e.RollerEnv+"="+string(text))
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.errs
	f.Check(p.cmd.Start())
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
	p.Decode(p.out.String(), &r)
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

// wantOneDown waits until the swarm reports one manager as down.
func wantOneDown(f *e2e.Fixture) {
	f.Helper()
	f.AwaitReachable(len(f.Managers()) - 1)
}

// testTwoRollers starts two rollers at once. One backs up all managers, the leader last, and the other
// names the holder of the lease. Neither uses the manager that is stopped first, which may be down
// before the first request.
func testTwoRollers(f *e2e.Fixture) {
	f.WantAllUp()
	order := stopOrder(f)
	leader := order[len(order)-1]
	w := f.Watch()
	through := []string{leader, order[1]}
	two := []*rolling{roll(f, roller(f, through[0])), roll(f, roller(f, through[1]))}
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
	w.End(1, f.Managers()...)
	if winner == nil {
		f.Fatal("nobody rolled")
	}
	last := winner.Managers[len(winner.Managers)-1]
	if len(winner.Managers) != len(f.Managers()) || last.Hostname != leader {
		f.Errorf("the leader %s was not the last: %+v", leader, winner.Managers)
	}
	for _, m := range winner.Managers {
		f.Logf("%s: down %.1f s, took %.1f s", m.Hostname, m.Down.Seconds(), m.Took.Seconds())
		f.On("w1", "snapshot", "verify", m.Snapshot, "--store", f.Store())
	}
	if h := f.Held("m1"); !h.Free() {
		f.Errorf("the lease is still held: %v", h)
	}
}

// stopOrder returns the managers in the order in which a roller stops them.
func stopOrder(f *e2e.Fixture) (names []string) {
	f.Helper()
	d := f.Verdict("m1")
	for _, id := range d.StopOrder() {
		i := slices.IndexFunc(d.View.Voters, func(v quorum.Voter) bool { return v.ID == id })
		names = append(names, d.View.Voters[i].Hostname)
	}
	return names
}

func testHotRoll(f *e2e.Fixture) {
	w := f.Watch()
	r := roller(f, "m1")
	r.Mode = "hot"
	roll(f, r).wantDone()
	w.End(0)
}
