package recovery_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The crash matrix injects a fault right before and right after every step of a recovery, and resumes
// with the same command each time. The points come from the plan, so new steps are covered
// automatically.

// crashPoint is right before a step of the plan, or right after it. Steps are
// counted from 1, as the progress is.
type crashPoint struct {
	step  int
	after bool
}

func (p crashPoint) String() string {
	if p.after {
		return fmt.Sprintf("after step %d", p.step)
	}
	return fmt.Sprintf("before step %d", p.step)
}

// strike is the fault that is injected at a point. The field ends is set if it kills the recovery.
type strike struct {
	name string
	ends bool
	of   func(c *crash, run *os.Process) error
}

var strikes = []strike{
	{"run killed", true, func(_ *crash, run *os.Process) error { return run.Kill() }},
	{"power lost", true, (*crash).powerLoss},
	{"engine killed", false, (*crash).engineKilled},
}

// powerLoss kills the recovery and dockerd together, and then starts dockerd on whatever is on disk.
func (c *crash) powerLoss(run *os.Process) error {
	err := errors.Join(run.Kill(), c.Lab.Kill(c.host))
	c.boot()
	return err
}

// engineKilled kills dockerd if it runs, and restarts it as systemd would. The recovery continues if
// it can.
func (c *crash) engineKilled(*os.Process) error {
	if c.Node(c.host).PID() == 0 {
		return nil
	}
	err := c.Lab.Kill(c.host)
	c.boot()
	return err
}

// boot starts dockerd. That fails if the recovery stops dockerd or the directory is incomplete, which
// the recovery must tolerate.
func (c *crash) boot() {
	if err := c.Lab.Start(c.Context(), c.host); err != nil {
		c.Logf("dockerd does not start: %v", err)
	}
}

// crash is a recovery under fault injection.
type crash struct {
	*e2e.Fixture
	situation
	run     []string
	steps   int
	reached []crashPoint
	told    int // how often a dockerd had to be restarted
}

// TestKillCrash is the crash matrix. make matrix runs all Docker Engine versions, scenarios, faults
// and points. Other tiers run one scenario with three random points.
func TestKillCrash(t *testing.T) {
	t.Parallel()
	if !e2e.InMatrix() {
		s := scenarios[rand.IntN(2)]
		t.Run(s.name, func(t *testing.T) { newCrash(t, s, "").strikeAll(strikes[0], 3) })
		return
	}
	for _, engine := range labtest.Engines(t) {
		strikeEach(t, engine, scenarios, strikes)
		strikeEach(t, engine, agentScenarios, append(slices.Clone(strikes), agentsKilled))
	}
}

func strikeEach(t *testing.T, engine string, scenarios []scenario, strikes []strike) {
	for _, s := range scenarios {
		for _, k := range strikes {
			t.Run(e2e.EngineName(engine)+"/"+s.name+"/"+k.name, func(t *testing.T) { newCrash(t, s, engine).strikeAll(k, 0) })
		}
	}
}

// newCrash sets up the situation and plans the recovery. An empty engine means the installed version.
func newCrash(t *testing.T, s scenario, engine string) *crash {
	t.Helper()
	o := s.lab
	o.Dockerd = engine
	f := e2e.NewFixture(t, o)
	c := &crash{Fixture: f, situation: s.make(f)}
	var p struct {
		Token string
		Steps []recovery.Step
	}
	c.Decode(c.On(c.host, append([]string{"recover", "plan", "-o", "json"}, c.flags...)...), &p)
	if p.Token == "" || len(p.Steps) == 0 {
		t.Fatalf("no plan: %+v", p)
	}
	c.steps = len(p.Steps)
	c.wantStruck(s.name, p.Steps)
	for i := range c.helpers.names {
		if p.Steps[i].Kind != recovery.StepHold {
			t.Fatalf("step %d is no hold: %+v", i+1, p.Steps)
		}
	}
	c.run = append([]string{"recover", "run", "--confirm", p.Token}, c.flags...)
	return c
}

// points returns the crash points of the plan, or a random sample.
func (c *crash) points(some int) []crashPoint {
	var all []crashPoint
	for step := 1; step <= c.steps; step++ {
		all = append(all, crashPoint{step, false}, crashPoint{step, true})
	}
	if some == 0 {
		return all
	}
	var chosen []crashPoint
	for _, i := range rand.Perm(len(all))[:some] {
		chosen = append(chosen, all[i])
	}
	slices.SortFunc(chosen, func(a, b crashPoint) int { return slices.Index(all, a) - slices.Index(all, b) })
	return chosen
}

func (c *crash) strikeAll(k strike, some int) {
	points := c.points(some)
	if !k.ends && some == 0 {
		points = points[:len(points)-1] // nothing rebalances the tasks that a crash moves after the last step
	}
	for left := points; len(left) > 0; {
		left = c.strikeNext(k, left)
	}
	out := c.finish()
	if strings.Contains(out, "[ ]") || !strings.Contains(out, "finished") {
		c.Errorf("unfinished:\n%s", out)
	}
	c.WantSameReport(c.host, c.run, out)
	c.wantNothingPrepared()
	c.Unlock(c.host) // after the last step, unlocking is up to the operator
	c.end()
	wantNames(c.Fixture, c.host)
	c.Logf("struck at %d of %d points", len(c.reached), len(points))
	if missed := len(points) - len(c.reached); missed > max(1, len(points)/4) {
		c.Errorf("struck at no more than %v", c.reached)
	}
}

// strikeNext runs the recovery until it exits, and injects the fault at each point that it reaches. It
// returns the remaining points.
func (c *crash) strikeNext(k strike, left []crashPoint) []crashPoint {
	c.Helper()
	cmd := c.Command(c.host, c.run...)
	stderr, err := cmd.StderrPipe()
	c.Check(err)
	c.Check(cmd.Start())
	said, before := "", len(c.reached)
	for line := range c.heard(stderr) {
		said += line + "\n"
		step := 0
		if _, err := fmt.Sscanf(line, "[%d/", &step); err != nil || k.ends && len(c.reached) > before {
			continue
		}
		left = slices.DeleteFunc(left, func(p crashPoint) bool { return p.step < step })
		for len(left) > 0 && left[0].step == step {
			c.strikeAt(k, left[0], cmd.Process)
			left = left[1:]
			if k.ends {
				break
			}
		}
	}
	switch err := cmd.Wait(); {
	case len(c.reached) > before:
		c.Logf("%s %v: %v", k.name, c.reached[before:], cmd.ProcessState)
		return left
	case err != nil && c.followRestartHint(said):
		return c.strikeNext(k, left)
	case err != nil:
		c.Fatalf("on the way to %v: %v\n%s", left, err, said)
	}
	return nil // the run has passed the remaining points
}

func (c *crash) strikeAt(k strike, p crashPoint, run *os.Process) {
	c.Helper()
	if p.after {
		c.awaitDone(run, p.step)
	}
	if err := k.of(c, run); err != nil && !errors.Is(err, os.ErrProcessDone) {
		c.Errorf("%s %s: %v", k.name, p, err)
	}
	c.reached = append(c.reached, p)
}

// AwaitDone returns when the journal records the step as done, or when the recovery has exited.
func (c *crash) awaitDone(run *os.Process, step int) {
	for !c.journalSays(step) && !ended(run) {
		time.Sleep(time.Millisecond)
	}
}

// ended reports whether a child has exited, without reaping it.
func ended(child *os.Process) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", child.Pid))
	return err != nil || strings.Contains(string(stat), ") Z ")
}

func (c *crash) journalSays(step int) bool {
	data, err := os.ReadFile(filepath.Join(c.Node(c.host).Dir(), "swarmdr/recover.json"))
	if err != nil {
		return false
	}
	var j struct{ Done []struct{ Step int } }
	c.Check(json.Unmarshal(data, &j))
	return slices.ContainsFunc(j.Done, func(d struct{ Step int }) bool { return d.Step == step-1 })
}
