package node

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// findStoppedTasks reads dockerd's own record of each container, because its API does not tell a stop from an exit.
func (w *worker) findStoppedTasks(ctx context.Context) []string {
	if len(w.FinishedTasks) == 0 {
		return nil
	}
	status, _ := w.Engine.Status(ctx) // the rest of the check reports a dockerd that fails
	containers, _ := w.Engine.AllContainers(ctx)
	return slices.DeleteFunc(slices.Clone(w.FinishedTasks), func(taskID string) bool {
		i := slices.IndexFunc(containers, func(c engine.Container) bool { return strings.HasSuffix(c.Name, "."+taskID) })
		if i < 0 {
			return true
		}
		file := filepath.Join(status.DataRoot, "containers", containers[i].ID, "config.v2.json")
		record, _ := durable.ReadJSON[struct{ HasBeenManuallyStopped bool }](file, "the state of a container")
		return record == nil || !record.HasBeenManuallyStopped
	})
}
