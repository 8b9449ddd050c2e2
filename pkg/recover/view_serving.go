package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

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
