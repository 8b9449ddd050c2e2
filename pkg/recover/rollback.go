package recover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

var (
	// ErrJoined is returned by Rollback if managers have joined the recovered one. With
	// the old directory it would be in another swarm than they are.
	ErrJoined = errors.New("cannot roll back after managers have joined")
	// ErrSwarmContinued is returned by Rollback if the swarm kept its quorum throughout.
	ErrSwarmContinued = errors.New("the swarm has continued without the old directory, which can no longer rejoin it")
	// ErrUndoing is returned by Run while a rollback is not finished.
	ErrUndoing = errors.New("a rollback is in progress")
)

// Undoing is the progress of a rollback.
type Undoing struct {
	Begun    time.Time `json:"begun"`
	Finished time.Time `json:"finished,omitzero"`
	// Kept is where the recovered directory is now, empty if there was none.
	Kept string `json:"kept,omitempty"`
	// Departed describes managers that do not return with the old directory.
	Departed *Departed `json:"departed,omitempty"`
	// GossipChecked means that the swarm had a leader afterwards, so that Journal.Problems has the nodes
	// outside the gossip of the overlay networks.
	GossipChecked bool `json:"gossip_checked,omitempty"`
}

// RollbackOptions configure the rollback of a recovery.
type RollbackOptions struct {
	Survivor Survivor
	Control  Control
	StateDir string
	// Key decrypts the log of an autolocked manager. The log shows which managers have joined if
	// dockerd does not answer.
	Key unlock.Key
	// Agents start the dockerd processes that the recovery keeps stopped. Nil if there are none.
	Agents Agents
	// Overlay, if it is a GossipMerger, checks and merges the gossip at the end. It needs Prober.
	Overlay Overlay
	Prober  Prober
}

// Revocable reports whether Rollback can undo the recovery, according to its journal.
func (j *Journal) Revocable() bool {
	swapped, err := j.swapped()
	if err != nil || !swapped || j.Rejoined {
		return false
	}
	isRolledBack := j.Undo != nil && !j.Undo.Finished.IsZero()
	return !j.Plan.serves() && !j.hasJoined() && !isRolledBack
}

func (j *Journal) hasJoined() bool {
	for i, s := range j.Plan.Steps {
		if s.joins() && j.IsDone(i) {
			return true
		}
	}
	return false
}

func (s Step) joins() bool {
	return s.Kind == StepRejoin || s.Kind == StepPromote || s.Kind == StepReplaceWorker
}

// Rollback restores the directory that the recovery with that token renamed, and keeps the recovered
// one beside it. After an interruption, call it again and it continues. After it has finished, another
// call only releases dockerd processes whose agents did not answer before, and checks the gossip.
//
// Errors are ErrNoJournal, ErrEvidenceChanged for the token of another recovery, ErrJoined,
// ErrOldLost, ErrLocked while a recovery runs, ErrServicesDown if a node stays outside the gossip, and
// errors from Control.
func Rollback(ctx context.Context, token string, o RollbackOptions) (*Journal, error) {
	if err := durable.MkdirAll(o.StateDir); err != nil {
		return nil, fmt.Errorf("create state directory: %w", err)
	}
	held, err := lockStateDir(ctx, o.StateDir)
	if err != nil {
		return nil, err
	}
	defer held.Close()
	j, err := OpenJournal(o.StateDir)
	if err != nil {
		return nil, err
	}
	if j.Plan.Token != token {
		return nil, fmt.Errorf("the latest recovery has the token %s: %w", j.Plan.Token, ErrEvidenceChanged)
	}
	if j.Undo != nil && !j.Undo.Finished.IsZero() {
		if err := errors.Join(startIfDown(ctx, o.Survivor, o.Control), j.release(ctx, o.Agents)); err != nil {
			return j, err
		}
		return j, j.checkGossip(ctx, o)
	}
	if err := j.refuseRollback(ctx, o.Survivor, o.Key); err != nil {
		return nil, err
	}
	if err := j.checkOldDir(); err != nil {
		return nil, err
	}
	if err := checkStop(ctx, o.Control); err != nil {
		return nil, err
	}
	err = j.undo(ctx, o)
	if j.Undo.Finished.IsZero() {
		return j, err
	}
	if err := errors.Join(err, j.release(ctx, o.Agents)); err != nil {
		return j, err
	}
	return j, j.checkGossip(ctx, o)
}

// refuseRollback refuses if a manager has joined. If a join was interrupted, the recovered manager
// knows whether it succeeded. If that manager does not answer, refuseRollback assumes that the join
// succeeded.
func (j *Journal) refuseRollback(ctx context.Context, s Survivor, key unlock.Key) error {
	if j.Plan.serves() {
		return ErrSwarmContinued
	}
	if j.hasJoined() {
		return ErrJoined
	}
	if swapped, err := j.isSwapped(); err != nil || !swapped {
		return err
	}
	nodes, err := s.Nodes(ctx)
	if err != nil {
		return j.refuseRollbackByLog(key, err)
	}
	if voters := tallyOf(nodes).voters; voters > 1 {
		return fmt.Errorf("%w: the swarm has %d voters", ErrJoined, voters)
	}
	return nil
}

// isSwapped reports whether there is anything to restore.
func (j *Journal) isSwapped() (bool, error) {
	if j.Undo != nil {
		return j.inPlace()
	}
	return j.swapped()
}

// refuseRollbackByLog decides from the log if dockerd does not answer; cause is its error. An
// interrupted rollback has already asked dockerd and stopped it.
func (j *Journal) refuseRollbackByLog(key unlock.Key, cause error) error {
	verified, err := snapshot.VerifyLiveDir(j.Plan.Evidence.Dir, key)
	switch {
	case j.Joining && j.Undo == nil, err == nil && j.Plan.hasUnexpectedVoters(verified):
		return fmt.Errorf("%w (last known state): %w", ErrJoined, cause)
	case errors.Is(err, unlock.ErrLocked) || errors.Is(err, unlock.ErrWrongKey):
		return fmt.Errorf("check which managers have joined: %w", err)
	}
	return nil // no manager can have joined if the log is unreadable
}

func (j *Journal) undo(ctx context.Context, o RollbackOptions) error {
	if j.Undo == nil {
		j.Undo = &Undoing{Begun: time.Now().UTC(), Departed: j.Departed()}
		if err := j.save(); err != nil {
			return err
		}
	}
	if err := o.Control.Stop(ctx); err != nil {
		return err
	}
	if err := j.restoreOldDir(o.Key); err != nil {
		return errors.Join(err, startAgain(ctx, o.Control))
	}
	j.Undo.Finished = time.Now().UTC()
	if err := j.save(); err != nil {
		return err
	}
	return fault.LeftDown(o.Control.Start(ctx)) // dockerd may have been unable to start with the recovered log
}

// restoreOldDir exchanges the directories. It can continue after an interruption at any point,
// including an interrupted swap.
func (j *Journal) restoreOldDir(key unlock.Key) error {
	swapped, err := j.finishSwap()
	if err != nil {
		return err
	}
	beside := j.oldDir()
	if swapped {
		if err := j.lockNodeKey(key); err != nil {
			return err
		}
		if err := durable.Exchange(beside, j.Plan.Evidence.Dir); err != nil {
			return err
		}
	}
	if beside == j.Aside {
		j.Undo.Kept = fmt.Sprintf("%s.swarmdr-undone-%s-%s", j.Plan.Evidence.Dir, j.Plan.Token, j.Undo.Begun.Format("20060102T150405.000Z"))
		if err = j.save(); err == nil {
			err = durable.Rename(beside, j.Undo.Kept)
		}
	}
	if err != nil {
		return err
	}
	return j.removePrepared()
}

// lockNodeKey locks the node key of the recovered directory if dockerd has not done so yet. It uses
// the unlock key in the log, or otherwise the given one. After dockerd has left the swarm there is no
// node key.
func (j *Journal) lockNodeKey(key unlock.Key) error {
	path := filepath.Join(j.Plan.Evidence.Dir, nodecert.KeyFile)
	file, err := textfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) || !j.Plan.Evidence.Contents.Autolock {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read node key: %w", err)
	}
	if info, err := unlock.InspectNodeKey(file); err == nil && info.Locked {
		return nil
	}
	if verified, err := snapshot.VerifyDir(os.DirFS(j.Plan.Evidence.Dir), unlock.Key{}); err == nil {
		cluster, err := verified.State.Cluster()
		if err != nil {
			return err
		}
		if key, err = snapshot.UnlockKey(cluster); err != nil || key.IsZero() { // autolock was switched off
			return err
		}
	}
	if key.IsZero() {
		return fmt.Errorf("encrypt the unencrypted node key in %s: %w", j.Plan.Evidence.Dir, unlock.ErrLocked)
	}
	open, err := unlock.OpenNodeKey(file, unlock.Key{})
	if err != nil {
		return fmt.Errorf("encrypt the node key in %s: %w", j.Plan.Evidence.Dir, err)
	}
	locked, err := open.Lock(key, 0)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, locked, 0o600)
}

func pathExists(path string) bool {
	_, err := os.Lstat(path)
	return path != "" && !errors.Is(err, fs.ErrNotExist)
}
