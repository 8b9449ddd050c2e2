package monitoring_test

import (
	"math/rand/v2"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

const troubleTime = time.Hour

// TestVerdictUnderFaults injects random faults into three managers for an hour, and compares `swarmdr
// quorum` with docker on each manager every second. swarmdr must never report a healthy swarm without
// a leader, or a lost quorum with a leader. Every alert must be resolved.
func TestVerdictUnderFaults(t *testing.T) {
	tier.Need(t, tier.Soak)
	engines := labtest.Engines(t)
	newer, oldest := engines[:len(engines)-1], engines[len(engines)-1]
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true, Dockerd: oldest})
	f.Populate("m1")
	tr := &trouble{Agents: f.Agents(), seed: uint64(time.Now().UnixNano()), calls: map[string]*e2e.Mailbox{}, newer: newer, engines: map[string]int{}}
	t.Logf("seed %d", tr.seed)
	tr.Configure("  - {name: later, cron: '@yearly', run: [store, check]}\n")
	for _, name := range f.Managers() {
		tr.calls[name] = f.Notified(name, "quorum")
	}
	tr.StartAgent(f.Managers()...)

	watched := compareVerdicts(f, tr.now)
	defer watched.end()
	end := time.Now().Add(troubleTime)
	if limit, ok := t.Deadline(); ok && limit.Add(-e2e.WaitTimeout).Before(end) {
		end = limit.Add(-e2e.WaitTimeout)
	}
	tr.until(end)
	tr.rest()
	tr.wantAllClear()
}

// trouble injects faults into the managers, one at a time.
type trouble struct {
	*e2e.Agents
	seed    uint64
	calls   map[string]*e2e.Mailbox
	newer   []string       // Docker Engine versions newer than the installed one, oldest first
	engines map[string]int // number of upgrades, by manager

	mu          sync.Mutex
	what, alone string
}

func (tr *trouble) now() (what, alone string) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.what, tr.alone
}

// begin records the current fault, and the manager that it leaves without a quorum.
func (tr *trouble) begin(what, alone string) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.what, tr.alone = what, alone
}

// kinds returns the faults by description. Each function injects its fault into one manager, and then
// removes it.
func (tr *trouble) kinds() map[string]func(name string, long time.Duration) {
	return map[string]func(string, time.Duration){
		"frozen":      func(name string, long time.Duration) { tr.freeze(long, name) },
		"two frozen":  func(name string, long time.Duration) { tr.freeze(long, tr.Others(name)...) },
		"cut off":     func(name string, long time.Duration) { tr.cut(long, name) },
		"link cut":    func(name string, long time.Duration) { tr.cut(long, name, tr.Others(name)[0]) },
		"slow line":   tr.slow,
		"demoted":     tr.demote,
		"restarted":   tr.restart,
		"upgraded":    tr.upgrade,
		"cold backup": func(name string, _ time.Duration) { tr.On(name, "backup", "--mode", "cold", "--lock-wait", "1m") },
		"rolled over": func(name string, _ time.Duration) {
			tr.On(name, "backup", "--all", "--mode", "cold", "--lock-wait", "1m")
		},
		"nothing at all": func(_ string, long time.Duration) { time.Sleep(long) },
	}
}

func (tr *trouble) until(end time.Time) {
	random := rand.New(rand.NewPCG(tr.seed, 0))
	kinds := tr.kinds()
	names := make([]string, 0, len(kinds))
	for name := range kinds {
		names = append(names, name)
	}
	slices.Sort(names)
	for time.Now().Before(end) {
		random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		for _, what := range names {
			if time.Now().After(end) {
				return
			}
			victim, long := tr.Managers()[random.IntN(3)], time.Duration(10+random.IntN(50))*time.Second
			tr.Logf("%s  %s: %s for %v", time.Now().Format("15:04:05"), victim, what, long)
			alone := ""
			if what == "cut off" || what == "two frozen" {
				alone = victim
			}
			tr.begin(what, alone)
			kinds[what](victim, long)
			tr.begin("after "+what, "")
			tr.rest()
		}
	}
}

// rest waits until docker reports all managers as healthy.
func (tr *trouble) rest() {
	tr.WantAllUp()
	time.Sleep(5 * time.Second)
}

func (tr *trouble) freeze(long time.Duration, names ...string) {
	tr.Fixture.Signal(syscall.SIGSTOP, names...)
	time.Sleep(long)
	tr.Fixture.Signal(syscall.SIGCONT, names...)
}

func (tr *trouble) cut(long time.Duration, name string, others ...string) {
	tr.Check(tr.Lab.Partition(name, others...))
	time.Sleep(long)
	tr.Check(tr.Lab.Heal())
}

func (tr *trouble) slow(name string, long time.Duration) {
	undo, err := tr.Lab.Slow(name, 400*time.Millisecond)
	tr.Check(err)
	time.Sleep(long)
	tr.Check(undo())
}

func (tr *trouble) demote(name string, long time.Duration) {
	other, id := tr.Others(name)[0], tr.NodeID(name)
	tr.UpdateNode(other, id, func(s *swarm.NodeSpec) { s.Role = swarm.NodeRoleWorker })
	time.Sleep(long)
	tr.UpdateNode(other, id, func(s *swarm.NodeSpec) { s.Role = swarm.NodeRoleManager })
}

func (tr *trouble) restart(name string, long time.Duration) {
	tr.Stop(name)
	time.Sleep(long / 4)
	tr.startAsNow(name)
}

// upgrade upgrades a manager to the next Docker Engine version, if there is one.
func (tr *trouble) upgrade(name string, long time.Duration) {
	if tr.engines[name] < len(tr.newer) {
		tr.Stop(name)
		tr.NewEngine(name, tr.newer[tr.engines[name]])
		tr.engines[name]++
	}
	tr.restart(name, long)
}

// startAsNow starts the host's current dockerd version.
func (tr *trouble) startAsNow(name string) {
	tr.MustRun(exec.Command(e2e.Exe, "lab", "start", "--dir", tr.Lab.Dir(), name))
	tr.Unlock(name)
}

// wantAllClear checks that every alert was resolved.
func (tr *trouble) wantAllClear() {
	tr.Helper()
	alarms := 0
	tr.Cleanup(func() {
		for name, m := range tr.calls {
			tr.Logf("%s was notified:\n%s", name, m)
		}
	})
	for name, m := range tr.calls {
		tr.WaitFor("the alarms of "+name+" are over", func() bool { return m.Open() == 0 })
		alarms += m.Alarms()
	}
	if alarms == 0 {
		tr.Error("there was no alarm")
	}
}
