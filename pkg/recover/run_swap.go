package recover

import (
	"context"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

func (r *run) prepare(ctx context.Context) error {
	if err := r.stop(ctx); err != nil {
		return err
	}
	if err := r.renameOldAside(); err != nil {
		return err
	}
	if err := durable.Remove(r.newDir()); err != nil {
		return err
	}
	if err := durable.MkdirAll(r.plan().Evidence.Dir); err != nil {
		return err
	}
	if err := r.prepareDir(r.source(), r.newDir()); err != nil {
		return err
	}
	ino, err := inode(r.newDir())
	if err != nil {
		return err
	}
	r.journal.Prepared, r.journal.Aside = ino, r.asideDir()
	return r.journal.save()
}

// renameOldAside renames the directory that an earlier recovery with the same token has kept. That
// happens if the same host needs the same snapshot again.
func (r *run) renameOldAside() error {
	dir := r.asideDir()
	if !pathExists(dir) {
		return nil
	}
	return durable.Rename(dir, dir+r.journal.Begun.Format("-20060102T150405.000Z"))
}

// swap exchanges the two directories in one step and then gives the old one its final
// name.
func (r *run) swap(ctx context.Context) error {
	done, err := r.journal.swapped()
	if err != nil {
		return err
	}
	if !done {
		if err := r.stopAgain(ctx); err != nil {
			return err
		}
		if err := errors.Join(r.refuseReturned(ctx), r.refuseNewlyUnreachable(ctx), r.refuseTaken(ctx)); err != nil {
			return err
		}
		if err := durable.Exchange(r.newDir(), r.plan().Evidence.Dir); err != nil {
			return err
		}
	}
	_, err = r.journal.finishSwap()
	return err
}

// stopAgain stops dockerd if somebody has started it since. It refuses if dockerd has written to its
// log, because the copy lacks that.
func (r *run) stopAgain(ctx context.Context) error {
	if _, err := r.o.Gather.Survivor.Status(ctx); err != nil {
		return r.stop(ctx)
	}
	r.journal.down = false
	if err := r.stop(ctx); err != nil || r.plan().Situation == AllLost {
		return err
	}
	now, err := ReadPosition(r.plan().Evidence.Dir)
	if err != nil {
		return err
	}
	if was := r.plan().Evidence.Contents; now.Term != was.Term || now.Index != was.Index {
		return fmt.Errorf("%w: dockerd was started during the copy and has written to its log", ErrEvidenceChanged)
	}
	return nil
}

// refuseTaken checks the new address again while this host's dockerd is down.
func (r *run) refuseTaken(ctx context.Context) error {
	addr := r.plan().Address
	if a := r.o.Gather.Prober.Probe(ctx, []string{addr})[0]; a.NodeID != "" {
		return (&Evidence{Taken: &Taken{addr, a}}).refuseTaken()
	}
	return nil
}
