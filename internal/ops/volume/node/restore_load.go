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
func (rs *restorer) load(ctx context.Context) error {
	if err := rs.holdMounts(ctx, durable.Lock); err != nil {
		return err
	}
	r, err := rs.source(ctx)
	if err != nil {
		return err
	}
	task, err := rs.awaitTask(ctx)
	if err != nil {
		return err
	}
	rs.reportProgress(r, stepLoading+"the dump into "+task.Name)
	return rs.readDump(ctx, r, func(ctx context.Context, in io.Reader) error {
		if err := rs.exec(ctx, task.ID, rs.Command, in, nil); err != nil {
			return fmt.Errorf("load the dump into %s: %w", task.Name, err)
		}
		return nil
	})
}

// readDump cancels read if restic fails, before read can see the end of its input.
func (rs *restorer) readDump(ctx context.Context, r *restic.Repository, read func(context.Context, io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	in, out := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := r.Dump(ctx, rs.Snapshots[0], out); err != nil {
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
func (rs *restorer) awaitTask(ctx context.Context) (task engine.Container, err error) {
	err = rs.awaitContainers(ctx, func(all []engine.Container) error {
		i := slices.IndexFunc(all, func(c engine.Container) bool {
			return c.ServiceID == rs.ServiceID && !c.Starting && !(rs.Isolated && c.Connected)
		})
		if i < 0 {
			return errors.New("no task of the service is running and healthy")
		}
		task = all[i]
		return nil
	})
	for _, m := range rs.Mounts {
		isMounted := slices.ContainsFunc(task.Mounts, func(c engine.ContainerMount) bool { return c.Volume == m.Source })
		if err == nil && m.Kind == workload.Volume && m.Dumped != "" && !isMounted {
			err = fmt.Errorf("the dump is for %s, which %s does not have", m.Data, task.Name)
		}
	}
	return task, err
}

func (rs *restorer) awaitExit(ctx context.Context) error {
	return rs.awaitContainers(ctx, func(all []engine.Container) error {
		if i := slices.IndexFunc(all, func(c engine.Container) bool { return c.ServiceID == rs.ServiceID }); i >= 0 {
			return fmt.Errorf("container %s is still running", all[i].Name)
		}
		return nil
	})
}
