package autopilot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	rejoinInterval = 5 * time.Second
	// leaveTimeout is above the 15 s that dockerd gives its node to stop.
	leaveTimeout = 20 * time.Second
	// leaveRestartInterval is above the two minutes for which a stalled TLS handshake keeps a manager from stopping
	// (gRPC's connection timeout). Each start of dockerd can cause another such handshake: the removed manager asks
	// a follower to join, and the leader connects to it.
	leaveRestartInterval = 3 * time.Minute
	// leaderTimeout is how long a manager with a leader takes at most to list the nodes.
	leaderTimeout = 5 * time.Second
)

var (
	// errKeepsLog means that leaving could destroy writes that exist nowhere else.
	errKeepsLog       = errors.New("the host keeps its raft log")
	errInvitationVoid = errors.New("the invitation is no longer valid")
)

// The reasons for errKeepsLog.
var (
	errLogUnreadable  = errors.New("the log cannot be read")
	errHasLeader      = errors.New("its manager has a leader")
	errForced         = errors.New("its manager was forced into a cluster of its own")
	errMaybeForced    = errors.New("its manager may have been forced into a cluster of its own")
	errInviterRemoved = errors.New("the inviting node was removed")
	errInviterUnknown = errors.New("the inviting node may have been removed")
)

// rejoinNote is on disk from the invitation until the node has joined. After leaving the swarm, the
// node has no certificate, and no manager could invite it again.
type rejoinNote struct {
	membership.Invitation
	// Inviter is Invitation.From, which is not part of a request's JSON.
	Inviter  string    `json:"inviter,omitempty"`
	Settings settings  `json:"settings"`
	At       time.Time `json:"at"`
}

func notePath(stateDir string) string { return filepath.Join(stateDir, "rejoin.json") }

// Rejoining reports whether the host of that state directory is about to leave and join as a worker.
// Do not unlock its manager meanwhile: the call would hang, and block the rejoin.
func Rejoining(stateDir string) bool {
	_, err := os.Stat(notePath(stateDir))
	return err == nil
}

func (s *Spare) accept(ctx context.Context, i membership.Invitation) error {
	if nodeID, _ := s.certificate(); nodeID != i.NodeID {
		return fmt.Errorf("the invitation is for node %s, and this is node %s", i.NodeID, nodeID)
	}
	if err := s.refuseLoss(ctx, i); err != nil {
		return err
	}
	if err := durable.WriteJSON(notePath(s.o.Config().StateDir), rejoinNote{i, i.From, s.settings(), time.Now()}); err != nil {
		return err
	}
	select {
	case s.invited <- struct{}{}:
	default:
	}
	return nil
}

// refuseLoss returns errKeepsLog unless this host's log is only an old copy of the swarm's. It reads
// the log itself, because a locked manager does not report its state.
func (s *Spare) refuseLoss(ctx context.Context, i membership.Invitation) error {
	state, err := s.loggedState(ctx)
	switch {
	case errors.Is(err, unlock.ErrWrongKey):
		err = s.refuseWithoutKey(i)
	case err != nil:
		err = fmt.Errorf("%w, because %w: %v", errKeepsLog, errLogUnreadable, err)
	default:
		err = refuseByLog(state, i)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	managers, _ := s.o.Engine.Managers(ctx) // without a leader there are none
	if slices.ContainsFunc(managers, func(m engine.Node) bool { return m.Leader }) {
		return fmt.Errorf("%w, because %w", errKeepsLog, errHasLeader)
	}
	return nil
}

func refuseByLog(state *raftlog.State, i membership.Invitation) error {
	if state == nil || len(state.Members) == 0 {
		return nil
	}
	if !slices.ContainsFunc(state.Members, func(m raftlog.Member) bool { return isWitness(i, m.NodeID) }) {
		return fmt.Errorf("%w, because %w", errKeepsLog, errForced)
	}
	cluster, err := state.Cluster()
	if err != nil {
		return fmt.Errorf("%w, because %w: %v", errKeepsLog, errLogUnreadable, err)
	}
	if _, removed := cluster.BlacklistedCertificates[i.From]; removed {
		return fmt.Errorf("%w, because %w", errKeepsLog, errInviterRemoved)
	}
	return nil
}

// refuseWithoutKey replaces refuseByLog on a manager that missed a rotation of the unlock key and no
// longer has the old key. It takes the voters from dockerd's list of managers. That list follows a
// forced cluster only with a delay, which the unencrypted part of the log covers. The function cannot
// distinguish a removed inviter from an inviter that was promoted since, so it refuses both.
func (s *Spare) refuseWithoutKey(i membership.Invitation) error {
	log, err := raftlog.Open(os.DirFS(s.o.Dir), nil)
	if err != nil {
		return fmt.Errorf("%w, because %w: %v", errKeepsLog, errLogUnreadable, err)
	}
	known := s.knownManagers()
	var risk error
	switch {
	case log.MayBeForced() || !slices.ContainsFunc(known, func(id string) bool { return isWitness(i, id) }):
		risk = errMaybeForced
	case !slices.Contains(known, i.From):
		risk = errInviterUnknown
	default:
		return nil
	}
	return fmt.Errorf("%w, because %w with the host's unlock key, and %w. Give the host its old key until it has joined", errKeepsLog, errLogUnreadable, risk)
}

func isWitness(i membership.Invitation, nodeID string) bool {
	return nodeID != i.NodeID && slices.Contains(i.Witnesses, nodeID)
}

// loggedState returns nil if the log is missing or empty. dockerd deletes the log when it detects that
// its node was removed.
func (s *Spare) loggedState(ctx context.Context) (*raftlog.State, error) {
	end, err := raftlog.ReadEnd(os.DirFS(s.o.Dir), raftlog.End{})
	if errors.Is(err, raftlog.ErrWorkerDir) || errors.Is(err, raftlog.ErrNotSwarmDir) || (err == nil && end.Index == 0) {
		return nil, nil
	}
	key, err := s.o.Key(ctx)
	if err != nil {
		return nil, err
	}
	proof, err := snapshot.VerifyLiveDir(s.o.Dir, keyring.ForDir(s.o.Dir, key, s.o.Config().UnlockKeyFile))
	if err != nil {
		return nil, err
	}
	return proof.State, nil
}

// Run follows invitations until ctx is done, starting with any invitation saved by a killed agent.
func (s *Spare) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		for try := 0; ctx.Err() == nil && Rejoining(s.o.Config().StateDir); try++ {
			err := s.withLock(ctx, func(ctx context.Context) error { return s.followNote(ctx, try) })
			if err != nil && ctx.Err() == nil {
				s.o.Log.Error("this host has not joined as a worker", "err", err)
				_ = await.Sleep(ctx, rejoinInterval) // the loop checks ctx
			}
		}
		select {
		case <-ctx.Done():
		case <-s.invited:
		}
	}
	return nil
}

// followNote removes the note unless another attempt could help.
func (s *Spare) followNote(ctx context.Context, try int) error {
	path := notePath(s.o.Config().StateDir)
	data, err := textfile.Read(path)
	if err != nil {
		return err
	}
	var note rejoinNote
	if json.Unmarshal(data, &note) != nil || note.Validate() != nil || !s.o.Config().Autopilot.Acts() {
		return errors.Join(errInvitationVoid, durable.Remove(path))
	}
	note.From = note.Inviter
	err = s.rejoin(ctx, note, note.Managers[try%len(note.Managers)])
	if err != nil && !errors.Is(err, errKeepsLog) && !errors.Is(err, errInvitationVoid) {
		return err
	}
	return errors.Join(err, durable.Remove(path))
}

// rejoin removes the containers of the old node before it joins, or else the new node could start
// their tasks beside them. Once the host has left, it removes them even if it does not join.
func (s *Spare) rejoin(ctx context.Context, note rejoinNote, manager string) error {
	nodeID, _ := s.certificate()
	expired := time.Since(note.At) > membership.InvitationTTL
	switch {
	case nodeID != "" && nodeID != note.NodeID: // already joined
		return s.o.Engine.RemoveTaskContainers(ctx, note.NodeID)
	case expired && nodeID == "":
		return cmp.Or(s.o.Engine.RemoveTaskContainers(ctx, note.NodeID), errInvitationVoid)
	case expired:
		return errInvitationVoid
	}
	if err := s.refuseLoss(ctx, note.Invitation); err != nil {
		return err
	}
	s.o.Log.Warn("this manager was replaced: it leaves the swarm")
	if err := s.leave(ctx); err != nil {
		return err
	}
	if err := s.o.Engine.RemoveTaskContainers(ctx, note.NodeID); err != nil {
		return err
	}
	s.o.Log.Warn("this host joins as a worker", "through", manager)
	return s.o.Engine.Join(ctx, engine.JoinOptions{
		Remotes: []string{manager}, Token: engine.NewSecret(note.Token), Availability: note.Availability,
		AdvertiseAddr: note.Settings.AdvertiseAddr, ListenAddr: note.Settings.ListenAddr, DataPathAddr: note.Settings.DataPathAddr,
	})
}

// leave restarts dockerd if the request to leave fails. A dockerd that was unlocked and finds no
// leader hangs in that request forever.
func (s *Spare) leave(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	err := s.o.Engine.LeaveForce(limited)
	if err == nil || ctx.Err() != nil || time.Since(s.restartedToLeave) < leaveRestartInterval {
		return err
	}
	s.o.Log.Warn("dockerd did not leave the swarm: restarting it", "err", err)
	if err := s.o.Restart(ctx); err != nil {
		return fmt.Errorf("restart dockerd: %w", err)
	}
	s.restartedToLeave = time.Now()
	return s.o.Engine.LeaveForce(ctx)
}
