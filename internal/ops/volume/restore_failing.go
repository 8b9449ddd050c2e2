package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// warnOfFailures adds the caution that a backup lacks if it was made right after the first failure.
func (r *manualRestore) warnOfFailures(steps []*Step) {
	for _, step := range steps {
		if !step.Backup.WasFailing() && r.inventory.IsStillFailing(step.Backup, step.home.NodeID) {
			step.Warnings = append(step.Warnings, step.Backup.FailingCaution())
		}
	}
}

// release ends the hold of a service. It watches the new tasks for longer if the service kept failing before the
// restore, or during the backup. If they do not run, the remedy names the backup from before the failures.
func (r *restorer) release(ctx context.Context, s *inventory.Service, begun []*Step, o recovery.ReleaseOptions) error {
	if isNeverHeld(s) {
		return nil
	}
	r.Progress(fmt.Sprintf("%s: starting and releasing the service", s.Name))
	var remedies []string
	for _, step := range begun {
		if step.Service != s.Name || !step.Done {
			continue
		}
		o.Probation = max(o.Probation, step.Backup.Probation())
		before := step.model.FailuresOn(s.Name, step.home.NodeID)
		if before.Repeated || step.Backup.Failing != nil {
			o.Probation = max(o.Probation, before.Probation)
		}
		if step.Backup.Failing != nil && !r.isForeign() {
			remedies = append(remedies, step.Backup.FailingRemedy()+".")
		}
	}
	err := recovery.Release(ctx, r.editor, s.ID, o)
	if failed, ok := errors.AsType[*recovery.ReleaseError](err); ok {
		failed.Remedy = strings.Join(slices.Insert(remedies, 0, failed.Remedy), " ")
	}
	return err
}
