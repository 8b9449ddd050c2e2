package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// load succeeds only if restic has delivered the whole dump, and the command has accepted it.
func (w *worker) load(ctx context.Context) error {
	if err := w.holdMounts(ctx, durable.Lock); err != nil {
		return err
	}
	r, err := w.source(ctx)
	if err != nil {
		return err
	}
	task, err := w.awaitTask(ctx)
	if err != nil {
		return err
	}
	w.reportProgress(r, stepLoading+"the dump into "+task.Name)
	return w.readDump(ctx, r, func(ctx context.Context, in io.Reader) error {
		if err := w.exec(ctx, task.ID, w.Command, in, nil); err != nil {
			return fmt.Errorf("load the dump into %s: %w", task.Name, err)
		}
		return nil
	})
}

// readDump cancels read if restic fails, before read can see the end of its input.
func (w *worker) readDump(ctx context.Context, r *restic.Repository, read func(context.Context, io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	in, out := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := r.Dump(ctx, w.Snapshots[0], out); err != nil {
			cancel(remoteError{err.Error(), ErrUnreadable})
		}
		_ = out.Close() // closing a pipe cannot fail
	}()
	if err := read(ctx, in); err != nil {
		cancel(err)
	}
	_ = in.Close()
	<-done
	defer cancel(nil)
	return context.Cause(ctx)
}

// awaitTask refuses the task of another replica, which has another volume.
func (w *worker) awaitTask(ctx context.Context) (task engine.Container, err error) {
	err = w.awaitContainers(ctx, func(all []engine.Container) error {
		i := slices.IndexFunc(all, func(c engine.Container) bool {
			return c.ServiceID == w.ServiceID && !c.Starting && !(w.Isolated && c.Connected)
		})
		if i < 0 {
			return errors.New("no task of the service is running and healthy")
		}
		task = all[i]
		return nil
	})
	for _, m := range w.Mounts {
		isMounted := slices.ContainsFunc(task.Mounts, func(c engine.ContainerMount) bool { return c.Volume == m.Source })
		if err == nil && m.Kind == workload.Volume && m.Dumped != "" && !isMounted {
			err = fmt.Errorf("the dump is for %s, which %s does not have", m.Data, task.Name)
		}
	}
	return task, err
}

func (w *worker) awaitExit(ctx context.Context) error {
	return w.awaitContainers(ctx, func(all []engine.Container) error {
		if i := slices.IndexFunc(all, func(c engine.Container) bool { return c.ServiceID == w.ServiceID }); i >= 0 {
			return fmt.Errorf("container %s is still running", all[i].Name)
		}
		return nil
	})
}
