package recover

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
)

// directory stops this host's dockerd, replaces its swarm directory, and starts it. In the journal, it writes Prepared,
// Aside, Placed, down, and the contents of a log that the plan follows.
type directory struct {
	*runState
	view *swarmView
}

// stop stops dockerd, unless this process has already done so.
func (d *directory) stop(ctx context.Context) error {
	if d.journal.down {
		return nil
	}
	err := d.o.Control.Stop(ctx)
	d.journal.down = err == nil
	return err
}

func (d *directory) start(ctx context.Context) error {
	d.journal.down = false
	return d.o.Control.Start(ctx)
}

// startAgain starts the dockerd that was stopped, even if ctx is done.
func startAgain(ctx context.Context, c Control) error {
	return fault.LeftDown(c.Start(context.WithoutCancel(ctx)))
}

// replace exchanges the directory in place for another one and removes the old one.
func (d *directory) replace(beside, dir string) error {
	if err := d.journal.notePlaced(beside); err != nil {
		return err
	}
	if err := durable.Exchange(beside, dir); err != nil {
		return err
	}
	return durable.Remove(beside)
}

// notePlaced records a directory in the journal before it is put in place. The earlier
// ones stay recorded, because a kill may come in between.
func (j *Journal) notePlaced(dir string) error {
	ino, err := inode(dir)
	if err != nil {
		return err
	}
	j.Placed = append(j.Placed, ino)
	return j.save()
}

// setAside stops dockerd and renames its directory. Nothing was changed before.
func (d *directory) setAside(ctx context.Context, hostname string) error {
	b, _ := d.brokenManager(hostname)
	if d.isAside() {
		return nil
	}
	_, s, err := d.view.servingManager(ctx)
	if err != nil {
		return err
	}
	if n, ok := s.node(b.NodeID); ok {
		if was, _ := d.plan().Evidence.Serving.node(b.NodeID); n.Reachable && !was.Reachable {
			return fmt.Errorf("%s is reachable again: %w", hostname, ErrEvidenceChanged)
		}
		if err := s.refuseStop(n); err != nil {
			return err
		}
	}
	if err := d.o.Control.Stop(ctx); err != nil {
		return err
	}
	if err := d.renameOldAside(); err != nil {
		return err
	}
	if _, err := os.Lstat(d.plan().Evidence.Dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	d.journal.Aside = d.asideDir()
	if err := d.journal.save(); err != nil {
		return err
	}
	return durable.Rename(d.plan().Evidence.Dir, d.asideDir())
}
