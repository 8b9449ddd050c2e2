package node

import (
	"context"
	"io/fs"
	"syscall"
	"time"
)

func (w *worker) dateChanges(ctx context.Context) error {
	containers, err := w.Engine.AllContainers(ctx)
	if err != nil {
		return err
	}
	firstTask := time.Now()
	for _, c := range containers {
		if c.ServiceID != "" && c.Created.Before(firstTask) {
			firstTask = c.Created
		}
	}

	w.result.Changes = make([]time.Time, len(w.Mounts))
	for i, m := range w.Mounts {
		t, err := w.findVisible(ctx, m)
		if err != nil || t.path == "" || t.isOnShare() { // the audit will report an error
			continue
		}
		visitFirstEntries(t.path, func(info fs.FileInfo) {
			if at := time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix()); at.Before(firstTask) && at.After(w.result.Changes[i]) {
				w.result.Changes[i] = at
			}
		})
	}
	return nil
}
