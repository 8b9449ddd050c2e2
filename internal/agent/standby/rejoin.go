package standby

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	rejoinPause = 5 * time.Second
	// rejoinLimit is how long an invitation counts. Later, somebody may have other plans for
	// this host.
	rejoinLimit = time.Hour
	// leaveLimit is above the 15 s that dockerd gives its node to stop.
	leaveLimit = 20 * time.Second
	// leaderLimit is how long a manager with a leader takes at most to list the nodes.
	leaderLimit = 5 * time.Second
)

// errKeepsLog means that leaving could destroy writes that exist nowhere else.
var errKeepsLog = errors.New("its log is left alone")

// rejoinNote is on disk from the invitation until the node has joined. After it has left, the
// node has no certificate, and no manager could invite it again.
type rejoinNote struct {
	membership.Invitation
	Settings settings  `json:"settings"`
	At       time.Time `json:"at"`
}

func notePath(stateDir string) string { return filepath.Join(stateDir, "rejoin.json") }

// Rejoining reports whether the host of that state directory is about to leave and join as
// a worker. Nobody should unlock its manager then: the call would hang, and block the rest.
func Rejoining(stateDir string) bool {
	_, err := os.Stat(notePath(stateDir))
	return err == nil
}

func (h *Host) accept(ctx context.Context, i membership.Invitation) error {
	if nodeID, _ := h.certificate(); nodeID != i.NodeID {
		return fmt.Errorf("the invitation is for node %s, and this is node %s", i.NodeID, nodeID)
	}
	if err := h.refuseLoss(ctx, i); err != nil {
		return err
	}
	data, err := json.Marshal(rejoinNote{i, h.settings(), time.Now()})
	if err != nil {
		return fmt.Errorf("encode the invitation: %w", err)
	}
	if err := durable.WriteFile(notePath(h.o.Config().StateDir), data, 0o600); err != nil {
		return err
	}
	select {
	case h.invited <- struct{}{}:
	default:
	}
	return nil
}

// refuseLoss returns errKeepsLog unless this host's log is only an old copy of the swarm's.
// It reads the log itself, because a locked manager says nothing.
func (h *Host) refuseLoss(ctx context.Context, i membership.Invitation) error {
	state, err := h.loggedState(ctx)
	if err != nil {
		return fmt.Errorf("%w, as it cannot be read: %v", errKeepsLog, err)
	}
	if err := refuseByLog(state, i); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, leaderLimit)
	defer cancel()
	managers, _ := h.o.Engine.Managers(ctx) // without a leader there are none
	if slices.ContainsFunc(managers, func(m engine.Manager) bool { return m.Leader }) {
		return fmt.Errorf("%w, as it has a leader", errKeepsLog)
	}
	return nil
}

func refuseByLog(state *raftlog.State, i membership.Invitation) error {
	if state == nil || len(state.Members) == 0 {
		return nil
	}
	if !slices.ContainsFunc(state.Members, func(m raftlog.Member) bool {
		return m.NodeID != i.NodeID && slices.Contains(i.Witnesses, m.NodeID)
	}) {
		return fmt.Errorf("%w, as it was forced into a cluster of its own", errKeepsLog)
	}
	cluster, err := state.Cluster()
	if err != nil {
		return fmt.Errorf("%w, as it cannot be read: %v", errKeepsLog, err)
	}
	if _, removed := cluster.BlacklistedCertificates[i.From]; removed {
		return fmt.Errorf("%w, as the node that invites it was removed", errKeepsLog)
	}
	return nil
}

// loggedState returns nil if there is no log, or an empty one. dockerd deletes it when it
// learns that it was removed.
func (h *Host) loggedState(ctx context.Context) (*raftlog.State, error) {
	end, err := raftlog.ReadEnd(os.DirFS(h.o.Dir), raftlog.End{})
	if errors.Is(err, raftlog.ErrWorkerDir) || errors.Is(err, raftlog.ErrNotSwarmDir) || err == nil && end.Index == 0 {
		return nil, nil
	}
	key, err := h.o.Key(ctx)
	if err != nil {
		return nil, err
	}
	proof, err := snapshot.VerifyLiveDir(h.o.Dir, key)
	if err != nil {
		return nil, err
	}
	return proof.State, nil
}

// Run follows invitations until ctx is done, first one that a killed agent left.
func (h *Host) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		for try := 0; ctx.Err() == nil && Rejoining(h.o.Config().StateDir); try++ {
			err := h.withLock(ctx, func(ctx context.Context) error { return h.followNote(ctx, try) })
			if err != nil && ctx.Err() == nil {
				h.o.Log.Error("this host has not joined as a worker", "err", err)
				_ = await.Sleep(ctx, rejoinPause) // the loop ends with ctx
			}
		}
		select {
		case <-ctx.Done():
		case <-h.invited:
		}
	}
	return nil
}

// followNote removes the note unless another attempt could help.
func (h *Host) followNote(ctx context.Context, try int) error {
	path := notePath(h.o.Config().StateDir)
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var note rejoinNote
	if json.Unmarshal(data, &note) != nil || note.Validate() != nil || time.Since(note.At) > rejoinLimit || !h.o.Config().Autopilot.Acts() {
		return errors.Join(errors.New("the invitation no longer counts"), durable.Remove(path))
	}
	err = h.rejoin(ctx, note, note.Managers[try%len(note.Managers)])
	if err != nil && !errors.Is(err, errKeepsLog) {
		return err
	}
	return errors.Join(err, durable.Remove(path))
}

func (h *Host) rejoin(ctx context.Context, note rejoinNote, manager string) error {
	nodeID, _ := h.certificate()
	if nodeID != "" && nodeID != note.NodeID {
		return nil // it has joined
	}
	if err := h.refuseLoss(ctx, note.Invitation); err != nil {
		return err
	}
	h.o.Log.Warn("this manager was replaced: it leaves the swarm")
	if err := h.leave(ctx); err != nil {
		return err
	}
	h.o.Log.Warn("this host joins as a worker", "through", manager)
	return h.o.Engine.Join(ctx, engine.JoinOptions{
		Remotes: []string{manager}, Token: engine.NewSecret(note.Token), Availability: note.Availability,
		AdvertiseAddr: note.Settings.AdvertiseAddr, ListenAddr: note.Settings.ListenAddr, DataPathAddr: note.Settings.DataPathAddr,
	})
}

// leave restarts a dockerd that does not obey. One that was unlocked and finds no leader
// hangs in that call for good.
func (h *Host) leave(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	err := h.o.Engine.LeaveForce(limited)
	if err == nil || ctx.Err() != nil {
		return err
	}
	h.o.Log.Warn("dockerd does not leave, and is restarted", "err", err)
	if err := h.o.Restart(ctx); err != nil {
		return fmt.Errorf("restart dockerd: %w", err)
	}
	return h.o.Engine.LeaveForce(ctx)
}
