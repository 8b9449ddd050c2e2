package recover

import (
	"fmt"
	"os"
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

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

// verifyFrom verifies a directory. Damage in the log is accepted if the plan knows of it.
func (r *runState) verifyFrom(dir string) (*snapshot.VerifiedDir, error) {
	if r.plan().Evidence.Damage == nil {
		return snapshot.VerifyDir(os.DirFS(dir), r.o.Gather.Key)
	}
	return snapshot.VerifyDamagedDir(os.DirFS(dir), r.o.Gather.Key)
}

func (r *runState) rewinding(p *snapshot.VerifiedDir, dir string) Rewinding {
	return Rewinding{Source: os.DirFS(dir), Proof: p, Key: r.o.Gather.Key, Index: r.plan().Evidence.Rewind.Index}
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
