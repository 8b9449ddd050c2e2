package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// stageAll creates the missing volumes, and stages the targets that are not inside others. After an error, none is staged.
func (rs *restorer) stageAll(ctx context.Context, targets []target, j journal) (err error) {
	for i, t := range targets {
		if t.path != "" {
			continue
		}
		v, err := rs.Engine.CreateVolume(ctx, t.Source, t.Options)
		if err == nil {
			targets[i].path, err = resolve(v.Mountpoint)
		}
		if err != nil {
			return fmt.Errorf("restore %s: %w", t.Data, err)
		}
	}
	for _, t := range outermostTargets(targets) {
		if t.resumed {
			continue
		}
		if err = rs.stageOnce(ctx, t, j); err != nil {
			err = fmt.Errorf("restore %s: %w", t.Data, err)
			break
		}
	}
	if err = cmp.Or(err, rs.checkStillUnused(ctx, targets)); err != nil {
		for _, t := range targets {
			err = errors.Join(err, rs.unstage(t, j))
		}
	}
	return err
}

// checkStillUnused notices a container that has started during a download.
func (rs *restorer) checkStillUnused(ctx context.Context, targets []target) error {
	containers, err := rs.Engine.Containers(ctx)
	return cmp.Or(err, rs.checkUnused(ctx, containers, targets))
}

func (rs *restorer) stagedValue(t target) string { return rs.RestoreID + " " + t.Snapshot }

// stageOnce keeps the files that the same restore has staged completely.
func (rs *restorer) stageOnce(ctx context.Context, t target, j journal) error {
	if j[t.stagingDir()] == rs.stagedValue(t) && pathExists(t.stagingDir()) {
		return nil
	}
	if err := t.checkStillMounted(t.Data); err != nil {
		return err
	}
	if err := rs.unstage(t, j); err != nil {
		return err
	}
	if err := os.MkdirAll(t.parentOfStaging(), 0o755); err != nil || !t.HasFiles() {
		return err
	}
	if err := rs.stage(ctx, t); err != nil {
		return errors.Join(err, durable.Remove(t.stagingDir()))
	}
	j[t.stagingDir()] = rs.stagedValue(t)
	return rs.saveJournal(j)
}

// unstage removes staged files, unless some of the old data has been moved for them. The journal forgets them first.
func (rs *restorer) unstage(t target, j journal) error {
	if j[t.stagingDir()] == "" {
		return nil
	}
	delete(j, t.stagingDir())
	if err := rs.saveJournal(j); err != nil || j[rs.oldKey(t)] != "" {
		return err
	}
	return durable.Remove(t.stagingDir())
}
