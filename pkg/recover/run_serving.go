package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// goneTimeout bounds how long the managers may take to notice that a node is gone. The heartbeat of a
// worker expires after 15 s (swarmkit dispatcher.go: 5 s, three times), or later after an election.
const goneTimeout = time.Minute

// serves reports whether the plan is for a swarm with a quorum. Its steps always ask the
// running swarm what is left to do, so an interrupted plan is always continued and never
// begun again.
func (p *Plan) serves() bool { return p.Situation == ManagerBroken || p.Situation == StaleNodes }

// servingFacts returns the facts that the token of such a plan covers. Writes to the swarm and reports
// from dockerd do not change it.
func servingFacts(p *Plan) []any {
	facts := []any{p.Situation, p.Evidence.Dir, p.Evidence.Serving.ClusterID}
	for _, n := range p.Evidence.Serving.Nodes {
		if n.Voter && !p.joins(n.ID) {
			facts = append(facts, n.ID, n.Reachable)
		}
	}
	for _, b := range p.Broken {
		facts = append(facts, b.Addr)
	}
	if p.replaced != "" { // nothing else changes, so a repeated command would replace the manager again
		facts = append(facts, p.replaced)
	}
	for _, s := range p.Steps {
		if !s.isForServices() {
			facts = append(facts, s.Kind, s.Target)
		}
	}
	return facts
}

func (p *Plan) joins(id string) bool {
	return slices.ContainsFunc(p.Broken, func(b Broken) bool { return b.NodeID == id })
}

// servingManager returns a working manager of a swarm with a quorum, and the swarm as it lists it. If
// none answers because there is no leader, the locked manager of this host may be missing, so it is
// unlocked.
func (v *swarmView) servingManager(ctx context.Context) (Survivor, *Serving, error) {
	var found Survivor
	var seen *Serving
	var unlockErr error
	var asked []string
	for _, d := range v.servingManagers() {
		asked = append(asked, d.Name)
	}
	err := poll(ctx, leaderTimeout, strings.Join(asked, " or ")+" has a leader", func() (bool, error) {
		for _, d := range v.servingManagers() {
			if s := readStableServing(ctx, d, v.plan().Evidence.Serving.ClusterID); s != nil {
				seen = s
				found = d.Daemon.(Survivor)
				seen.Strays = v.plan().Evidence.Serving.Strays
				return true, nil
			}
		}
		unlockErr = v.unlockHere(ctx)
		return false, nil
	})
	if err != nil {
		return nil, nil, errors.Join(v.nameStopped(ctx, err), unlockErr)
	}
	return found, seen, nil
}

var errManagerStopped = errors.New("no manager answers")

// nameStopped adds to the error of a repair the managers that worked for the plan and no longer answer. Without a
// quorum the swarm cannot list them, so their ports are probed.
func (v *swarmView) nameStopped(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, errManagerStopped) {
		return err
	}
	var names []string
	for _, n := range v.plan().Evidence.Serving.Nodes {
		isNeeded := n.Voter && n.Reachable && !v.plan().joins(n.ID) && !v.plan().hasStep(StepDemote, n.ID)
		if isNeeded && v.answersAs(ctx, n.ID, n.Addr).NodeID == "" {
			names = append(names, cmp.Or(n.Hostname, n.ID))
		}
	}
	if len(names) == 0 || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("%w, and %w on %s. Start dockerd there, and unlock it if it is locked", err, errManagerStopped, words.List(names))
}

// unlockHere unlocks this host's manager if its dockerd was restarted since the plan. It leaves a
// broken manager alone.
func (v *swarmView) unlockHere(ctx context.Context) error {
	if !v.servesHere() {
		return nil
	}
	st, err := v.o.Gather.Survivor.Status(ctx)
	if err != nil || st.State != StateLocked {
		return err
	}
	if err := v.o.Gather.Survivor.Unlock(ctx, v.o.Gather.Key); err != nil {
		return fmt.Errorf("unlock %s: %w", v.plan().Evidence.Hostname, err)
	}
	return nil
}

// servesHere reports whether the plan relies on this host's manager.
func (r *runState) servesHere() bool {
	_, broken := r.brokenManager(r.plan().Evidence.Hostname)
	return r.plan().serves() && !broken
}

func (v *swarmView) servingManagers() []NamedDaemon {
	var all []NamedDaemon
	if v.servesHere() {
		all = append(all, NamedDaemon{Name: v.plan().Evidence.Hostname, Daemon: v.o.Gather.Survivor})
	}
	for _, d := range v.o.Gather.Managers {
		_, capable := d.Daemon.(Survivor)
		if _, is := v.brokenManager(d.Name); !is && capable {
			all = append(all, d)
		}
	}
	return all
}

func (r *runState) brokenManager(hostname string) (Broken, bool) {
	return find(r.plan().Broken, func(b Broken) bool { return b.Hostname == hostname })
}

// setAside stops dockerd and renames its directory. Nothing was changed before.
func (d *directory) setAside(ctx context.Context, hostname string) error {
	b, _ := d.brokenManager(hostname)
	if d.isAside() {
		return nil
	}
	_, s, err := d.view.servingManager(ctx)
	if err != nil {
		return err
	}
	if n, ok := s.node(b.NodeID); ok {
		if was, _ := d.plan().Evidence.Serving.node(b.NodeID); n.Reachable && !was.Reachable {
			return fmt.Errorf("%s is reachable again: %w", hostname, ErrEvidenceChanged)
		}
		if err := s.refuseStop(n); err != nil {
			return err
		}
	}
	if err := d.o.Control.Stop(ctx); err != nil {
		return err
	}
	if err := d.renameOldAside(); err != nil {
		return err
	}
	if _, err := os.Lstat(d.plan().Evidence.Dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	d.journal.Aside = d.asideDir()
	if err := d.journal.save(); err != nil {
		return err
	}
	return durable.Rename(d.plan().Evidence.Dir, d.asideDir())
}

// isAside reports whether this recovery has renamed the directory. The name alone is not enough, as an
// earlier recovery with the same token may have used it. The journal is written before the rename.
func (r *runState) isAside() bool { return r.journal.Aside != "" && pathExists(r.asideDir()) }
