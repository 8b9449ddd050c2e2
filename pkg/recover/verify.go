package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// verifier checks that the recovered swarm works, and repairs what a restart can repair. In the journal, it writes
// LeaderStopped, Unproven and Rejoined.
type verifier struct {
	*runState
	view   *swarmView
	joiner *joiner
}

// convergeTimeout bounds how long verify waits for tasks, convergeStallTimeout how long their number
// may stay the same. Missing tasks are reported but are not an error: a manager cannot supply a
// missing image or worker.
const (
	convergeTimeout      = time.Minute
	convergeStallTimeout = 5 * time.Second
)

func (v *verifier) verify(ctx context.Context) error {
	if err := v.awaitManagers(ctx); err != nil {
		return err
	}
	if err := v.joiner.replacePromotedNodes(ctx); err != nil {
		return err
	}
	if err := v.joiner.followHosts(ctx); err != nil {
		return err
	}
	if err := v.verifyKey(ctx); err != nil {
		return err
	}
	if err := v.verifyWrite(ctx); err != nil {
		return err
	}
	if err := v.verifyNodes(ctx); err != nil || v.plan().Services != nil { // the last step looks at the tasks
		return err
	}
	return v.awaitTasks(ctx)
}

// awaitManagers waits until all managers of the plan participate, and otherwise names the
// missing ones.
func (v *verifier) awaitManagers(ctx context.Context) error {
	want := 1 + len(v.plan().votingManagers()) + len(v.plan().promoted())
	var promotions []promotion
	for _, name := range v.plan().promoted() {
		promotions = append(promotions, promotion{name: name, found: time.Now()})
	}
	var nodes []Node
	err := v.view.pollNodes(ctx, v.here()+" lists "+words.Count(want, "reachable manager", "reachable managers"), func(now []Node) (bool, error) {
		nodes = now
		if tallyOf(nodes).reachable >= want {
			return true, nil
		}
		v.view.unlockJoined(ctx)
		for i := range promotions {
			if _, err := v.joiner.continuePromotion(ctx, &promotions[i], nodes); err != nil {
				return false, err
			}
		}
		return false, nil
	})
	if unreachable := v.absentManagers(nodes); errors.Is(err, ErrTimeout) && len(unreachable) > 0 {
		return fmt.Errorf("%w. Start and unlock dockerd on %s, or restart it", err, words.List(unreachable))
	}
	return err
}

// absentManagers returns the names of the managers that do not participate.
func (v *verifier) absentManagers(nodes []Node) []string {
	var names []string
	promoted := v.plan().promoted()
	for _, n := range nodes {
		wanted := slices.Contains(promoted, n.Hostname) || slices.Contains(promoted, n.ID)
		if (n.Voter && !n.Reachable) || (wanted && !n.Voter) {
			names = append(names, cmp.Or(n.Hostname, n.ID))
		}
	}
	return names
}

// verifyWrite checks that the swarm accepts a write, and that each manager that joined has
// it, and so everything before it, in its own log.
func (v *verifier) verifyWrite(ctx context.Context) error {
	survivor := v.o.Gather.Survivor
	if err := awaitWriteWithin(ctx, v.o.Wait, v.here(), survivor, survivor); err != nil {
		return err
	}
	for _, m := range v.plan().votingManagers() {
		_, d, err := v.namedManager(m.Name)
		if err != nil {
			return err
		}
		if err := awaitWriteWithin(ctx, v.o.Wait, m.Name, d, survivor); err != nil {
			return err
		}
	}
	text := "a write was accepted and seen by " + words.Count(1+len(v.plan().votingManagers()), "manager", "managers")
	if names := v.plan().promoted(); len(names) > 0 {
		text += ". Reachable, but not checked: " + words.List(names)
	}
	v.o.Progress(text)
	return nil
}

// awaitTasks waits for the tasks and names the services that lack some.
func (v *verifier) awaitTasks(ctx context.Context) error {
	var short []string
	last := -1
	since := time.Now()
	err := poll(ctx, convergeTimeout, "the tasks are running", func() (bool, error) {
		services, err := v.o.Gather.Survivor.Services(ctx)
		if err != nil {
			return false, nil //nolint:nilerr // an election may be under way
		}
		var running int
		if short, running = missingTasks(services); running != last {
			last = running
			since = time.Now()
		}
		return len(short) == 0 || time.Since(since) > convergeStallTimeout, nil
	})
	if err != nil && !errors.Is(err, ErrTimeout) {
		return err
	}
	for _, text := range short {
		v.o.Progress(text)
	}
	return v.reportPiles(ctx)
}

// missingTasks names the services with too few running tasks, and counts all running
// tasks.
func missingTasks(services []Service) (short []string, running int) {
	for _, s := range services {
		running += s.Running()
		if s.Running() < s.Desired {
			short = append(short, fmt.Sprintf("service %s runs %d of %s", s.Name, s.Running(), words.Count(s.Desired, "task", "tasks")))
		}
	}
	return short, running
}

func (v *verifier) verifyKey(ctx context.Context) error {
	key, err := v.o.Gather.Survivor.UnlockKey(ctx)
	if err != nil {
		return err
	}
	was, err := v.initialSwarm()
	if err != nil {
		return err
	}
	if !key.Equal(was.key) {
		return fmt.Errorf("the unlock key has changed: %w", ErrObjectsMissing)
	}
	if key.IsZero() {
		return nil
	}
	return v.awaitLocked(ctx)
}

// awaitLocked waits until the node key is locked again. Other managers may join
// meanwhile.
func (v *verifier) awaitLocked(ctx context.Context) error {
	return poll(ctx, leaderTimeout+v.loadTimeout(), v.here()+nodeKeyLocked, v.keyLocked)
}

// keyLocked reports whether dockerd has encrypted the node key again. After a force-new-cluster that
// takes about two seconds.
func (v *verifier) keyLocked() (bool, error) {
	file, err := textfile.Read(filepath.Join(v.plan().Evidence.Dir, nodecert.KeyFile))
	if err != nil {
		return false, nil //nolint:nilerr // dockerd replaces the file
	}
	info, err := unlock.InspectNodeKey(file)
	return err == nil && info.Locked, nil
}
