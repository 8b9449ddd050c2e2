package recover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// resume returns the journal of the recovery with that token, or begins the recovery. If an earlier
// run was interrupted before the new directory was in place, it begins again with new evidence. The
// other managers may have returned meanwhile and need the dockerd that was stopped.
func resume(ctx context.Context, token string, o RunOptions) (*Journal, error) {
	j, err := OpenJournal(o.StateDir)
	if errors.Is(err, ErrNoJournal) {
		return beginNew(ctx, token, o)
	}
	if err != nil {
		return nil, err
	}
	same := j.Plan.Token == token
	if j.Undo != nil {
		if j.Undo.Finished.IsZero() {
			return nil, fmt.Errorf("%w (recovery %s)", ErrUndoing, j.Plan.Token)
		}
		return beginNew(ctx, token, o)
	}
	if !j.Recovered().IsZero() {
		if !same || j.isGone() {
			return beginNew(ctx, token, o)
		}
		return j.repeatIfNeeded(ctx, token, o)
	}
	swapped, err := j.swapped()
	lost := j.Plan.Situation == AllLost && j.isGone() // in other situations the old directory still exists
	switch {
	case err != nil:
		return nil, err
	case j.Plan.serves() && !same:
		return beginNew(ctx, token, o)
	case swapped && same && !lost:
		return j, nil
	case swapped && (same || j.Joining || j.hasUnexpectedVoters(o.Gather.Key)):
		return j.supersede(ctx, token, o)
	case swapped:
		return j.replaceRevived(ctx, token, o)
	}
	if err := j.unprepare(); err != nil {
		return nil, err
	}
	again, err := j.beginAgain(ctx, token, o)
	if err != nil {
		return nil, errors.Join(err, j.abort(ctx, o))
	}
	return again, nil
}

// agentTimeout bounds how long to wait for the agents that keep dockerd stopped. The power loss that
// interrupted the recovery may have hit them too.
const agentTimeout = 30 * time.Second

func (j *Journal) beginAgain(ctx context.Context, token string, o RunOptions) (again *Journal, err error) {
	if !slices.ContainsFunc(j.Plan.Steps, func(s Step) bool { return s.Kind == StepHold }) {
		return beginNew(ctx, token, o)
	}
	_ = poll(ctx, agentTimeout, "the agents answer", func() (bool, error) {
		again, err = beginNew(ctx, token, o)
		return !errors.Is(err, ErrNotFenced), nil
	})
	return again, err
}

// replaceRevived begins another recovery after one that got as far as a leader. The swarm
// may have changed since so that the first can never finish.
func (j *Journal) replaceRevived(ctx context.Context, token string, o RunOptions) (*Journal, error) {
	unfinished := fmt.Errorf("%w (recovery %s)", ErrUnfinished, j.Plan.Token)
	if !j.isDone(StepRevive) {
		return nil, unfinished
	}
	next, err := j.supersede(ctx, token, o)
	if err != nil {
		return nil, fmt.Errorf("%w, and a new one cannot start: %w", unfinished, err)
	}
	return next, nil
}

// repeatIfNeeded returns a finished recovery. It begins it again if its swarm has a quorum and needs
// the same plan again, for example because a promoted worker was demoted since.
func (j *Journal) repeatIfNeeded(ctx context.Context, token string, o RunOptions) (*Journal, error) {
	if !j.Plan.serves() || j.Finished.IsZero() {
		return j, nil
	}
	p, err := confirmPlan(ctx, token, o)
	if err != nil {
		return j, nil //nolint:nilerr // nothing is left to do, or the plan differs
	}
	return newJournal(o, p)
}

func beginNew(ctx context.Context, token string, o RunOptions) (*Journal, error) {
	p, err := confirmPlan(ctx, token, o)
	if err != nil {
		return nil, err
	}
	return newJournal(o, p)
}

func confirmPlan(ctx context.Context, token string, o RunOptions) (*Plan, error) {
	e, err := Gather(ctx, o.Gather)
	if err != nil {
		return nil, err
	}
	p, err := NewPlan(e, o.Plan)
	if err != nil {
		return nil, err
	}
	if names := p.Unfenced(); len(names) > 0 {
		return nil, fmt.Errorf("%w: %s", ErrNotFenced, strings.Join(names, ", "))
	}
	if p.Token != token {
		return nil, ErrEvidenceChanged
	}
	if err := p.refuseUnswappable(); err != nil {
		return nil, err
	}
	if o.CheckHosts != nil {
		err = o.CheckHosts(ctx, p)
	}
	return p, errors.Join(p.Preflight(ctx, o.Control), err)
}

// supersede begins another recovery after one that made a swarm, or whose swarm is gone.
// The new plan covers what the old one did not finish.
func (j *Journal) supersede(ctx context.Context, token string, o RunOptions) (*Journal, error) {
	next, err := confirmPlan(ctx, token, o)
	if err != nil {
		return nil, err
	}
	for _, p := range j.Plan.Evidence.Elsewhere() {
		if j.Plan.holds(p.NodeID) && !next.holds(p.NodeID) { // by now its old log belongs to another swarm
			o.Progress(fmt.Sprintf("dockerd on %s is still kept stopped for recovery %s. To start it, run `swarmdr recover unfence` on %[1]s", p.Hostname, j.Plan.Token))
		}
	}
	if _, err := j.finishSwap(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if j.Revocable() {
		o.Progress(fmt.Sprintf("recovery %s can no longer be rolled back. Its old directory is kept at %s", j.Plan.Token, j.Aside))
	}
	if err := j.removePrepared(); err != nil { // the new journal does not know of it
		return nil, err
	}
	return newJournal(o, next)
}

// isGone reports whether the recovered directory no longer exists: the disk was lost
// again, or the manager has left its swarm, perhaps for another one.
func (j *Journal) isGone() bool {
	dir := j.Plan.Evidence.Dir
	if id := clusterOf(dir); j.Plan.Situation == AllLost && id != "" && id != j.Plan.Evidence.Contents.ClusterID {
		return true
	}
	return !j.Plan.serves() && !(pathExists(filepath.Join(dir, nodecert.CertFile)) && pathExists(filepath.Join(dir, "raft")))
}
