package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// revive makes the survivor the leader of its swarm, in whatever state an interrupted run
// left it.
func (d *directory) revive(ctx context.Context) error {
	if err := durable.Remove(d.newDir()); err != nil { // left by an interrupted forceAgain
		return err
	}
	v := &revival{directory: d, timeout: leaderTimeout + d.loadTimeout()}
	err := poll(ctx, v.timeout, d.here()+survivorLeads, func() (bool, error) { return v.advance(ctx) })
	switch {
	case errors.Is(err, ErrTimeout):
		return fmt.Errorf("%w after %v: dockerd is %s", err, v.timeout, strings.TrimSpace(v.last.State+" "+v.last.Error))
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil: // a single call timed out
		return fmt.Errorf("wait until %s: %w after %v: %w", d.here()+survivorLeads, ErrTimeout, v.timeout, err)
	}
	return err
}

var errNoSwarm = errors.New("dockerd started without a swarm")

// The conditions that a timeout error names after the host.
const (
	survivorLeads = " is the leader"
	nodeKeyLocked = " has locked its node key again"
)

type revival struct {
	*directory
	timeout time.Duration
	last    Status
	forced  bool
	stalled stopwatch // how long it has run without leading
	again   bool
}

// advance takes the next action that the survivor needs, and reports whether it leads.
func (v *revival) advance(ctx context.Context) (bool, error) {
	st, err := v.o.Gather.Survivor.Status(ctx)
	if err != nil {
		return false, nil //nolint:nilerr // the API may not answer yet
	}
	v.last = st
	dir := v.plan().Evidence.Dir
	if err := refuseOtherDir(st.dirOtherThan(dir), dir); err != nil { // it may have been down for the plan
		return false, err
	}
	switch st.State {
	case StateLocked:
		return false, unlockDaemon(ctx, v.o.Gather.Survivor, v.o.Gather.Key)
	case StateInactive:
		if v.plan().Method != ForceNewCluster || v.forced {
			return false, errNoSwarm
		}
		v.forced = true
		return false, v.force(ctx)
	}
	if v.leads(ctx, st) {
		return true, nil
	}
	return false, v.forceAgain(ctx)
}

// unlockDaemon sends the unlock key to dockerd. If dockerd has accepted the key, it may still be
// loading its log or waiting for a leader; that is not an error.
func unlockDaemon(ctx context.Context, d Daemon, key unlock.Key) error {
	err := d.Unlock(ctx, key)
	if errors.Is(err, ErrUnlocking) {
		return nil
	}
	return err
}

func (v *revival) force(ctx context.Context) error {
	e := v.plan().Evidence
	was, err := v.initialSwarm()
	if err != nil {
		return err
	}
	set, err := nodedir.ReadSettings(v.origin())
	if err != nil {
		return err
	}
	return v.o.Gather.Survivor.ForceNewCluster(ctx, ForceRequest{
		Listen: set.ListenAddr, Advertise: e.Contents.Address, DataPath: set.DataPathAddr,
		Autolock: !was.key.IsZero(), ForceRotate: was.cluster.Spec.CAConfig.ForceRotate, Limit: v.timeout,
	})
}

func (d *directory) leads(ctx context.Context, st Status) bool {
	if !st.Control {
		return false
	}
	nodes, err := d.o.Gather.Survivor.Nodes(ctx)
	return err == nil && slices.ContainsFunc(nodes, func(n Node) bool { return n.Leader && n.ID == st.NodeID })
}

// forceAgain repeats a force-new-cluster during which dockerd crashed, once.
//
// By then dockerd has recorded that it is in a swarm, but the log still has the others as voters. It
// comes up as one of them and waits for a leader forever (Docker 20.10.24, 26.1.5, 28.5.2). No write
// was acknowledged since, so the copy is made again from the old directory. forceAgain may be
// interrupted anywhere: the directory in place is always complete.
func (v *revival) forceAgain(ctx context.Context) error {
	if v.plan().Method != ForceNewCluster || v.again {
		return nil
	}
	if !v.stalled.exceeds(true, electionTimeout+v.loadTimeout()) {
		return nil // dockerd may still be loading its log
	}
	v.again = true
	v.forced = false
	return errors.Join(v.prepareAgain(ctx), fault.LeftDown(v.start(context.WithoutCancel(ctx))))
}

func (v *revival) prepareAgain(ctx context.Context) error {
	if err := v.stop(ctx); err != nil {
		return err
	}
	dir := v.plan().Evidence.Dir
	beside := v.newDir()
	if alone, err := v.isOnlyVoter(dir); alone || err != nil {
		return err
	}
	v.o.Progress("dockerd crashed while forcing a new cluster. Starting over with a new copy")
	if err := durable.Remove(beside); err != nil {
		return err
	}
	if err := v.prepareDir(v.origin(), beside); err != nil {
		return err
	}
	return v.replace(beside, dir)
}

// isOnlyVoter reports whether the survivor is the only voter in the committed log. Then
// it may have acknowledged writes.
func (v *revival) isOnlyVoter(dir string) (bool, error) {
	verified, err := snapshot.VerifyDir(os.DirFS(dir), v.o.Gather.Key)
	if err != nil {
		return false, err
	}
	if v.plan().hasUnexpectedVoters(verified) {
		return false, fmt.Errorf("%w. The swarm has changed since then and needs a new plan", ErrJoined)
	}
	state, err := verified.Log.State(raftlog.StateOptions{CommittedOnly: true})
	if err != nil {
		return false, err
	}
	others := slices.ContainsFunc(state.Members, func(m raftlog.Member) bool { return m.NodeID != verified.Contents.NodeID })
	return !others, nil
}
