package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// electionTimeout is longer than an election takes (see leaderTimeout).
const electionTimeout = 30 * time.Second

var errVoterUnreachable = errors.New("its dockerd is unreachable")

// restoreLeader restores a leader if none comes up by itself and only the survivor and
// one more manager have a vote. The other one may be locked after a reboot, or have no
// log.
func (j *joiner) restoreLeader(ctx context.Context, cause error) error {
	verified, err := snapshot.VerifyLiveDir(j.plan().Evidence.Dir, j.o.Gather.Key)
	if err != nil {
		return errors.Join(cause, err)
	}
	if n := len(verified.State.Members) - 1; n > 1 { // the others may have acknowledged a write that the survivor does not have
		j.o.Progress(fmt.Sprintf("waiting for a leader: %s a vote. Start and unlock dockerd on %s", words.Count(n, "other manager has", "other managers have"), words.Plural(n, "that host", "those hosts")))
		return nil
	}
	voter, err := otherVoter(verified)
	if err != nil {
		return errors.Join(cause, err)
	}
	if first := j.firstJoinStep(); first.Kind == StepPromote && isWorker(verified.State, voter, first.Target) {
		return j.dropPromotedWorker(ctx, first, voter)
	}
	if s, ok := find.First(j.plan().Steps, func(s Step) bool { return s.Kind == StepSettle && s.Target == voter.NodeID }); ok {
		return j.dropPromotedWorker(ctx, s, voter)
	}
	if worker := j.plan().duplicateInLog(verified.State, voter); worker != "" {
		return j.dropDuplicate(ctx, worker, voter)
	}
	m, d, err := j.managerOfVoter(voter)
	if err != nil {
		return errors.Join(cause, err)
	}
	st, err := statusOf(ctx, d)
	switch {
	case err != nil:
		return errors.Join(cause, fmt.Errorf("%s has a vote, but %w: %w", m.Name, errVoterUnreachable, err))
	case j.hasRejoined(m.Name) && st.State == StateLocked:
		return unlockDaemon(ctx, d, j.o.Gather.Key)
	case j.hasRejoined(m.Name): // two voters may need more than one election
		return nil
	}
	return errors.Join(j.dropOtherVoter(ctx, m, d, st), fault.LeftDown(j.dir.start(context.WithoutCancel(ctx))))
}

func otherVoter(p *snapshot.VerifiedDir) (raftlog.Member, error) {
	others := slices.DeleteFunc(slices.Clone(p.State.Members), func(m raftlog.Member) bool { return m.NodeID == p.Contents.NodeID })
	if len(others) != 1 {
		return raftlog.Member{}, fmt.Errorf("%d managers besides the survivor have a vote", len(others))
	}
	return others[0], nil
}

// managerOfVoter returns the named manager that is that voter. If dockerd chose its address, it can
// only be the first that joined.
func (j *joiner) managerOfVoter(voter raftlog.Member) (Manager, Daemon, error) {
	all := j.plan().Evidence.Managers
	i := slices.IndexFunc(all, func(m Manager) bool { return m.Addr == voter.Addr })
	if i < 0 {
		first := j.firstJoinStep()
		i = slices.IndexFunc(all, func(m Manager) bool { return m.Addr == "" && first.Kind == StepRejoin && m.Name == first.Target })
	}
	if i < 0 {
		return Manager{}, nil, fmt.Errorf("the manager at %s has a vote, but its Docker host is %w", voter.Addr, ErrNotSpecified)
	}
	return j.namedManager(all[i].Name)
}

// firstJoinStep returns the step that adds the first of the other voters.
func (j *joiner) firstJoinStep() Step {
	first, _ := find.First(j.plan().Steps, Step.joins)
	return first
}

func isWorker(s *raftlog.State, voter raftlog.Member, name string) bool {
	n, _ := s.Object(raftlog.KindNode, voter.NodeID)
	return name == voter.NodeID || name == n.Name
}

// dropPromotedWorker handles a worker that was promoted before any other manager joined. Its dockerd
// cannot be reached, but its port shows whether it became a manager.
func (j *joiner) dropPromotedWorker(ctx context.Context, s Step, voter raftlog.Member) error {
	answers := j.o.Gather.Prober.Probe(ctx, []string{voter.Addr})
	if j.journal.IsDone(slices.Index(j.plan().Steps, s)) || answers[0].NodeID != "" {
		j.o.Progress(s.Target + " has a vote but is unreachable from this host. Start and unlock its dockerd")
		return nil
	}
	return errors.Join(j.becomeOnlyVoter(ctx, s.Target), fault.LeftDown(j.dir.start(context.WithoutCancel(ctx))))
}

// dropOtherVoter makes the survivor the only member again.
//
// It is needed if the survivor crashes right after it has given the first of the others a
// vote. That manager ends its join without a log ("can't initialize raft node: error
// reading from server: EOF", Docker 26.1.5). Two voters of which one has no log never
// elect a leader. Nothing was acknowledged without the survivor, so its log is complete.
// The other manager leaves the swarm and joins again later. The step may be interrupted
// anywhere: the directory in place is always complete.
func (j *joiner) dropOtherVoter(ctx context.Context, m Manager, d Daemon, st Status) error {
	if err := j.leaveLost(ctx, m, d, st); err != nil {
		return err
	}
	return j.becomeOnlyVoter(ctx, m.Name)
}

func (j *joiner) becomeOnlyVoter(ctx context.Context, without string) error {
	if err := j.dir.stop(ctx); err != nil {
		return err
	}
	j.o.Progress("the survivor lost the quorum while " + without + " was joining. Making the survivor the only member again, with all its data")
	dir := j.plan().Evidence.Dir
	beside := j.newDir()
	verified, err := snapshot.VerifyDir(os.DirFS(dir), j.o.Gather.Key)
	if err != nil {
		return err
	}
	if err := nodedir.WriteSingleVoter(dir, beside, verified); err != nil {
		return err
	}
	return j.dir.replace(beside, dir)
}
