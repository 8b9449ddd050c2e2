package recover

import (
	"context"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

func (d *directory) prepare(ctx context.Context) error {
	if err := d.stop(ctx); err != nil {
		return err
	}
	if err := d.renameOldAside(); err != nil {
		return err
	}
	if err := durable.Remove(d.newDir()); err != nil {
		return err
	}
	if err := durable.MkdirAll(d.plan().Evidence.Dir); err != nil {
		return err
	}
	if err := d.prepareDir(d.source(), d.newDir()); err != nil {
		return err
	}
	ino, err := inode(d.newDir())
	if err != nil {
		return err
	}
	d.journal.Prepared, d.journal.Aside = ino, d.asideDir()
	return d.journal.save()
}

// renameOldAside renames the directory that an earlier recovery with the same token has kept. That
// happens if the same host needs the same snapshot again.
func (d *directory) renameOldAside() error {
	dir := d.asideDir()
	if !pathExists(dir) {
		return nil
	}
	return durable.Rename(dir, dir+d.journal.Begun.Format("-20060102T150405.000Z"))
}

// swap exchanges the two directories in one step and then gives the old one its final
// name.
func (d *directory) swap(ctx context.Context) error {
	done, err := d.journal.swapped()
	if err != nil {
		return err
	}
	if !done {
		if err := d.stopAgain(ctx); err != nil {
			return err
		}
		if err := errors.Join(d.refuseReturned(ctx), d.refuseNewlyUnreachable(ctx), d.refuseTaken(ctx)); err != nil {
			return err
		}
		if err := durable.Exchange(d.newDir(), d.plan().Evidence.Dir); err != nil {
			return err
		}
	}
	_, err = d.journal.finishSwap()
	return err
}

// stopAgain stops dockerd if somebody has started it since. It refuses if dockerd has written to its
// log, because the copy lacks that.
func (d *directory) stopAgain(ctx context.Context) error {
	if _, err := d.o.Gather.Survivor.Status(ctx); err != nil {
		return d.stop(ctx)
	}
	d.journal.down = false
	if err := d.stop(ctx); err != nil || d.plan().Situation == AllLost {
		return err
	}
	now, err := ReadPosition(d.plan().Evidence.Dir)
	if err != nil {
		return err
	}
	if was := d.plan().Evidence.Contents; now.Term != was.Term || now.Index != was.Index {
		return fmt.Errorf("%w: dockerd was started during the copy and has written to its log", ErrEvidenceChanged)
	}
	return nil
}

// refuseTaken checks the new address again while this host's dockerd is down.
func (d *directory) refuseTaken(ctx context.Context) error {
	addr := d.plan().Address
	if a := d.o.Gather.Prober.Probe(ctx, []string{addr})[0]; a.NodeID != "" {
		return (&Evidence{Taken: &Taken{addr, a}}).refuseTaken()
	}
	return nil
}
