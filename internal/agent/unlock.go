package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ rpc.UnlockVoter = (*Agent)(nil)

const (
	unlockInterval = 2 * time.Second
	// votersTimeout limits the request for the voters: without a leader it takes 20 s.
	votersTimeout = 3 * time.Second
)

// unlockAtStart unlocks this manager whenever its dockerd has started locked.
//
// A dockerd that is unlocked and finds no leader hangs: it neither leaves the swarm nor exits on
// SIGTERM. So a manager that has no majority, or was replaced, stays locked.
func (a *Agent) unlockAtStart(ctx context.Context) error {
	logged := ""
	for await.Sleep(ctx, unlockInterval) == nil {
		if !a.needsUnlock(ctx) {
			logged = ""
			continue
		}
		if err := a.unlockIfSafe(ctx); err == nil {
			a.log.Info("this manager was unlocked")
		} else if ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			a.log.Warn("this manager is not unlocked yet", "why", err)
		}
	}
	return ctx.Err()
}

// needsUnlock sends no request while the last report shows no problem.
func (a *Agent) needsUnlock(ctx context.Context) bool {
	r := a.Newest()
	if !a.config().UnlockAtStart || r == nil || !r.Local.Autolock || r.Local.State == string(engine.StateActive) {
		return false
	}
	_, err := a.currentVoters(ctx)
	return errors.Is(err, engine.ErrLocked)
}

func (a *Agent) currentVoters(ctx context.Context) ([]quorum.Voter, error) {
	ctx, cancel := context.WithTimeout(ctx, votersTimeout)
	defer cancel()
	view, err := a.client.Quorum(ctx)
	return view.Voters, err
}

func (a *Agent) unlockIfSafe(ctx context.Context) error {
	if err := a.checkMayUnlock(); err != nil {
		return err
	}
	if !a.roster.Has(a.name()) {
		return errors.New("the managers are not known yet")
	}
	key, err := a.unlockKey(ctx)
	if err != nil {
		return err
	}
	refusal := checkBallots(a.collectBallots(ctx))
	isRefused := func() bool { return refusal != nil && a.sentry.current().DemotedBy == "" } // a demoted manager gets no votes
	if isRefused() {
		return refusal
	}
	// A recovery may begin on this host while we wait for the votes and the stores.
	if err := cmp.Or(a.sentry.check(ctx), a.checkMayUnlock()); err != nil {
		return err
	}
	if isRefused() {
		return refusal
	}
	return a.client.Unlock(ctx, key.Reveal())
}

// checkMayUnlock returns an error if this host must stay locked.
func (a *Agent) checkMayUnlock() error {
	if autopilot.Rejoining(a.initial.StateDir) {
		return errors.New("it was replaced, and joins as a worker")
	}
	if err := cmp.Or(checkNoRecovery(a.initial.StateDir), a.sentry.current().Verdict.Err()); err != nil {
		return err
	}
	if since, err := dockerd.OutageSince(a.initial.StateDir); err != nil || !since.IsZero() {
		return cmp.Or(err, errors.New("the command that stopped dockerd unlocks it"))
	}
	if r := a.Newest(); r == nil || !r.Local.KeyOpens {
		return errors.New("the unlock key is missing or wrong: see `swarmdr key check`")
	}
	return nil
}

// checkNoRecovery returns an error while this host is involved in forming a new cluster. The repair of a swarm with
// a quorum forms none, and needs the managers that restart meanwhile.
func checkNoRecovery(stateDir string) error {
	if hold, err := dockerd.ReadHold(stateDir); err != nil || hold != nil {
		return cmp.Or(err, errors.New("it is kept stopped for the recovery of another manager"))
	}
	j, err := recovery.OpenJournal(stateDir)
	switch {
	case errors.Is(err, recovery.ErrNoJournal):
		return nil
	case err != nil:
		return err
	case j.Plan.Situation == recovery.ManagerBroken, j.Plan.Situation == recovery.StaleNodes:
		return nil
	case j.Undo == nil && j.Recovered().IsZero(), j.Undo != nil && j.Undo.Finished.IsZero():
		return errors.New("its recovery is not finished: see `swarmdr recover status`")
	}
	return nil
}

// UnlockVote implements rpc.UnlockVoter.
func (a *Agent) UnlockVote(ctx context.Context, caller string) rpc.UnlockVote {
	if checkNoRecovery(a.initial.StateDir) != nil {
		return rpc.VoteRecovering
	}
	voters, err := a.currentVoters(ctx)
	switch {
	case errors.Is(err, engine.ErrLocked) && a.config().UnlockAtStart && a.checkMayUnlock() == nil:
		return rpc.VoteReady
	case !slices.ContainsFunc(voters, func(v quorum.Voter) bool { return v.Leader }):
		return rpc.VoteNone
	case slices.ContainsFunc(voters, func(v quorum.Voter) bool { return v.ID == caller }):
		return rpc.VoteMember
	}
	return rpc.VoteRemoved
}

// ballot holds another voter's reply and state.
type ballot struct {
	name    string
	vote    rpc.UnlockVote // empty if its agent did not vote
	foreign bool           // its agent refuses this manager, or belongs to another node
	running bool           // an unlocked manager answers at its raft port
}

func (a *Agent) collectBallots(ctx context.Context) []ballot {
	self := a.name()
	others := slices.DeleteFunc(slices.Clone(a.roster.Peers()), func(p rpc.Peer) bool { return p.NodeID == self })
	ballots := make([]ballot, len(others))
	var wg sync.WaitGroup
	for i, p := range others {
		wg.Go(func() {
			port := probe.Peers(ctx, []string{p.Addr}, 0)[0]
			vote, err := a.agents.UnlockVote(ctx, a.agentOfVoter(p))
			ballots[i] = ballot{
				name: cmp.Or(p.Hostname, p.NodeID), vote: vote, running: port.Err == nil || port.Slow(),
				foreign: errors.Is(err, rpc.ErrRefused) || errors.Is(err, rpc.ErrUntrusted) || errors.Is(err, rpc.ErrImpostor),
			}
		})
	}
	wg.Wait()
	return ballots
}

// Errors of checkBallots. Each follows the name of another manager.
var (
	errNotCounted     = errors.New("does not count it as a manager")
	errPeerRecovering = errors.New("is involved in a recovery")
	errNoVote         = errors.New("runs, and its agent does not report whether this node is still a manager")
)

type noMajorityError struct{ ready, needed int }

func (e noMajorityError) Error() string {
	return fmt.Sprintf("waiting for a majority: %d ready, %d needed", e.ready, e.needed)
}

// checkBallots returns nil if this manager would find a leader once unlocked. Unless a leader confirms
// that, the manager waits if any reply is inconclusive: a majority of old managers must not start a
// second swarm beside a recovered one.
func checkBallots(others []ballot) error {
	var inconclusive error
	ready := 1
	member := false
	for _, b := range others {
		switch {
		case b.vote == rpc.VoteRemoved:
			return fmt.Errorf("%s %w", b.name, errNotCounted)
		case b.vote == rpc.VoteMember:
			member = true
		case b.vote == rpc.VoteRecovering:
			inconclusive = fmt.Errorf("%s %w", b.name, errPeerRecovering)
		case b.foreign:
			inconclusive = fmt.Errorf("%s %w", b.name, errNotCounted)
		case b.vote == "" && b.running:
			inconclusive = fmt.Errorf("%s %w", b.name, errNoVote)
		case b.vote == rpc.VoteReady, b.running:
			ready++
		}
	}
	if member {
		return nil
	}
	if needed := quorum.Majority(len(others) + 1); inconclusive == nil && ready < needed {
		return noMajorityError{ready, needed}
	}
	return inconclusive
}
