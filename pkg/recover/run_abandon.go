package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Abandon removes the files of a recovery that was killed before it changed anything. They may include
// an unencrypted node key. A later run prepares them again. Abandon does nothing while a recovery
// runs, or if there is none.
func Abandon(ctx context.Context, stateDir string) error {
	if j, err := OpenJournal(stateDir); errors.Is(err, ErrNoJournal) || (err == nil && !j.changedNothing()) {
		return nil
	}
	held, err := lockStateDir(ctx, stateDir)
	if errors.Is(err, ErrLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	defer held.Close()
	j, err := OpenJournal(stateDir)
	if errors.Is(err, ErrNoJournal) || (err == nil && !j.changedNothing()) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := j.unprepare(); err != nil {
		return fmt.Errorf("remove the files prepared by recovery %s: %w", j.Plan.Token, err)
	}
	return nil
}

// failStep undoes a recovery that has not yet changed the directory.
func (r *run) failStep(ctx context.Context, s Step, err error) error {
	err = fmt.Errorf("%s: %w", s.Kind, err)
	if !r.untouched(s) {
		return err
	}
	r.o.Progress("rolling back: nothing was changed on this host, starting dockerd again")
	if d := r.journal.Departed(); d != nil {
		r.o.Progress(fmt.Sprintf("%s. Next, run: `%s`", d, d.Next))
	}
	return errors.Join(err, r.journal.abort(ctx, r.o))
}

// abort ends a recovery that has changed nothing, and starts the dockerd processes that were stopped
// for it. The journal stays while one of them could not be released.
func (j *Journal) abort(ctx context.Context, o RunOptions) error {
	ctx = context.WithoutCancel(ctx)
	unreleased := j.release(ctx, o.Gather.Agents)
	err := startAgain(ctx, o.Control)
	if err == nil {
		err = j.unlockAgain(ctx, o)
	}
	err = errors.Join(unreleased, err)
	if unreleased != nil {
		return errors.Join(err, j.unprepare())
	}
	return errors.Join(err, j.remove())
}

// unlockAgain unlocks the dockerd that was started again if a majority of the managers answers.
// Without a majority the call would hang.
func (j *Journal) unlockAgain(ctx context.Context, o RunOptions) error {
	e := &j.Plan.Evidence
	d := o.Gather.Survivor
	if !e.Contents.Autolock { // without a leader the status takes long
		return nil
	}
	st, err := d.Status(ctx)
	if err != nil {
		return fmt.Errorf("check whether dockerd is locked: %w", err)
	}
	if st.State != StateLocked {
		return nil
	}
	if len(e.answering(ctx, o.Gather.Prober))+1 < e.majority() {
		o.Progress("dockerd on this host is locked. When a majority of the managers is running again, run `swarmdr key unlock`")
		return nil
	}
	return d.Unlock(ctx, o.Gather.Key)
}

// untouched reports whether the old directory is certainly still in its place.
func (r *run) untouched(s Step) bool {
	if s.Kind == StepSwap {
		swapped, err := r.journal.swapped()
		return err == nil && !swapped
	}
	if s.Kind == StepAside {
		return !r.isAside()
	}
	beforeSwap := []StepKind{StepHold, StepStop, StepFetch, StepPrepare, StepLeaveForRewind}
	return slices.Contains(beforeSwap, s.Kind)
}
