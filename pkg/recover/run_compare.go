package recover

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// compare checks that the recovered swarm has every object of the log, and none in an
// older version. New or newer objects are fine, because the swarm is in use. The version
// is the raft index of the last change, so objects with the same version are identical.
func (d *directory) compare(ctx context.Context) error {
	was, err := d.initialSwarm()
	if err != nil {
		return err
	}
	have, err := d.o.Gather.Survivor.Objects(ctx)
	if err != nil {
		return err
	}
	if lost := missingObjects(was.objects, have); len(lost) > 0 {
		return fmt.Errorf("%w: %s", ErrObjectsMissing, strings.Join(lost, ", "))
	}
	total := 0
	for _, versions := range was.objects {
		total += len(versions)
	}
	d.o.Progress(fmt.Sprintf("all %d objects are there, none older than in the log", total))
	return nil
}

// missingObjects returns the objects that are missing or older. The API reports no version for
// networks; that is version 0.
func missingObjects(want, have map[string]Versions) []string {
	var lost []string
	for kind, versions := range want {
		name := strings.TrimSuffix(kind, "s")
		for id, version := range versions {
			now, ok := have[kind][id]
			switch {
			case !ok:
				lost = append(lost, name+" "+id)
			case now != 0 && now < version:
				lost = append(lost, fmt.Sprintf("%s %s (version %d in the log, but %d in the swarm)", name, id, version, now))
			}
		}
	}
	slices.Sort(lost)
	return lost
}

// versionsByKind returns the versions of all objects that the swarm API lists.
func versionsByKind(s *raftlog.State) map[string]Versions {
	return map[string]Versions{
		"nodes":    versions(s.OfKind(raftlog.KindNode)),
		"services": versions(s.OfKind(raftlog.KindService)),
		"networks": versions(slices.DeleteFunc(s.OfKind(raftlog.KindNetwork), swarmstate.IsPredefined)),
		"secrets":  versions(s.OfKind(raftlog.KindSecret)),
		"configs":  versions(s.OfKind(raftlog.KindConfig)),
	}
}

func versions(objects []raftlog.Object) Versions {
	all := Versions{}
	for _, o := range objects {
		all[o.ID] = o.Version()
	}
	return all
}

// initialSwarm holds what a run needs from the swarm's state before the recovery. The state
// itself may be large and is not kept.
type initialSwarm struct {
	cluster *api.Cluster
	key     unlock.Key // the unlock key, zero if autolock was off
	objects map[string]Versions
	nodes   map[string]*api.Node
}

// initialSwarm reads the old log on first use. After the swap that log no longer changes.
func (r *runState) initialSwarm() (*initialSwarm, error) {
	if r.initial != nil {
		return r.initial, nil
	}
	state, err := r.initialState()
	if err != nil {
		return nil, err
	}
	cluster, err := state.Cluster()
	if err != nil {
		return nil, err
	}
	key, err := snapshot.UnlockKey(cluster)
	if err != nil {
		return nil, err
	}
	swarmstate.RemoveOwn(state)
	was := &initialSwarm{cluster, key, versionsByKind(state), map[string]*api.Node{}}
	for _, o := range state.OfKind(raftlog.KindNode) {
		if was.nodes[o.ID], err = state.Node(o.ID); err != nil {
			return nil, err
		}
	}
	r.initial = was
	return was, nil
}

// initialState replays the directory that the recovery began with.
func (r *runState) initialState() (*raftlog.State, error) {
	verified, err := r.verifyFrom(r.origin())
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", r.origin(), err)
	}
	if r.plan().Situation == Rewound {
		return r.rewinding(verified, r.origin()).State()
	}
	if r.plan().DiscardTail {
		return verified.Log.State(raftlog.StateOptions{CommittedOnly: true})
	}
	return verified.State, nil
}
