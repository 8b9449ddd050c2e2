package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// replaceAdvice returns the sentence with the command that puts a backup in the place of other files on a host.
func replaceAdvice(command workload.RestoreCommand, hostname string) string {
	command.On = hostname
	return fmt.Sprintf("To restore the backup, and keep the present files on %s under another name, run %s.", hostname, command)
}

// refusedData returns what a step would have restored if no files had been in its way. That excludes the data that has survived.
func (s *Step) refusedData() []workload.Data {
	wrong, _ := errors.AsType[wrongFilesError](s.err)
	isAboutShare := s.mount(wrong.data).Shared
	return s.dataWhere(isRequested, func(m *mountPlan) bool {
		if m.Data == wrong.data {
			return true
		}
		if m.isAttached { // its disk has survived
			return false
		}
		if wrong.data != (workload.Data{}) && m.fate == workload.KeepPresent { // nothing is known against its files
			return false
		}
		return !isAboutShare || m.state.IsLost()
	})
}

func (r *recoveryRun) remedyFor(failed *Step) string {
	if errors.Is(failed.err, volume.ErrNoIdentity) {
		return "Repeat this command with --kit FILE. If the kit has no identity, add --identity FILE."
	}
	if errors.Is(failed.err, errSharedFailure) {
		return fmt.Sprintf("If the other service cannot be restored, use the backup of this one: %s. Then repeat this command.", r.commandFor(failed, failed.Backup))
	}
	if !errors.Is(failed.err, node.ErrHasData) {
		return "Correct the cause, and repeat this command. For other choices, see `swarmdr volume restore --help`."
	}
	accept := fmt.Sprintf(" Only if the present files are right, run `swarmdr services release %s`.", sanitize.ShellWord(failed.Service))
	if failed.isIdleWithData() || failed.Stops {
		accept = acceptAdvice(failed.Service)
	}
	return replaceAdvice(r.commandFor(failed, failed.Backup, failed.refusedData()...), failed.Hostname) + accept + " Then repeat this command."
}

func acceptAdvice(service string) string {
	return fmt.Sprintf(" Only if the new data is right, run `swarmdr volume backup %s --accept`.", sanitize.ShellWord(service))
}

// replaceMoved restores the services that run without the data of a lost node, and keeps what they have written since.
func (r *recoveryRun) replaceMoved(ctx context.Context, p *recovery.Plan, moved []*recovery.DataBackup, nodeIDs map[string]string,
	isGuarded func(*inventory.Service) bool,
) ([]recovery.Problem, error) {
	if err := r.Refresh(ctx); err != nil {
		return nil, err
	}
	var steps []*Step
	promises := map[*Step]*recovery.DataBackup{}
	for _, b := range moved {
		if step := r.movedStep(ctx, b, nodeIDs[b.NodeID]); step != nil {
			steps = append(steps, step)
			promises[step] = b
		}
	}
	prepared := r.preparationFor(p)
	prepared.keepOld = true
	return r.restoreRunning(ctx, prepared, steps, promises, isGuarded)
}

// restoreRunning carries out the steps of services that the recovery itself may not have held, and releases those.
func (r *recoveryRun) restoreRunning(ctx context.Context, prepared *preparation, steps []*Step, promises map[*Step]*recovery.DataBackup,
	isGuarded func(*inventory.Service) bool,
) ([]recovery.Problem, error) {
	prepared.prepare(ctx, steps)
	if err := r.prefetch(ctx, steps); err != nil {
		return nil, err
	}
	r.lastSteps = pending(steps)
	r.newExecution(prepared).carryOut(ctx, steps)
	problems := r.recordResults(ctx, steps, promises)
	return problems, r.releaseRestored(ctx, r.lastSteps, r.usualRelease(), func(s *inventory.Service) bool {
		return isGuarded(s) || len(r.Inventory.Model.NodesOf(s.Name))+s.Replicas == 0
	})
}

// movedStep returns nil if the restore is no longer needed, or if its node is unknown.
func (r *recoveryRun) movedStep(ctx context.Context, b *recovery.DataBackup, nodeID string) *Step {
	s := r.Inventory.Service(b.Service)
	if s == nil || b.Restored {
		r.settle(b, nodeID)
		return nil
	}
	home, found := homeOn(s, nodeID, b.NodeID)
	if !found && len(s.Homes) == 1 { // it has moved once more
		home = s.Homes[0]
	}
	n, isMember := r.Node(home.NodeID)
	if !isMember {
		return nil
	}
	hold, _ := s.Hold()
	if !home.Awaited && (hold.Restored[n.ID] != "" || r.wasRestored(*b, n.ID) || wasAccepted(s, *b, n.ID)) {
		r.settle(b, n.ID)
		return nil
	}
	step := r.newStep(s, home, n, r.Index.Find(ctx, b.Name))
	if step.Backup == nil {
		step.err = fmt.Errorf("%w with the name %s", volume.ErrNoBackup, b.Name)
	}
	return step
}

// movedWarnings names the services that run without the data of a lost node, which the audit will report.
func (r *Recovery) movedWarnings(p *recovery.Plan) (warnings workload.Warnings) {
	fates := p.Fates()
	for _, f := range r.forecasts {
		if f.movedFrom == "" || fates.Of(f.Service, f.NodeID).Action != workload.ReportMove {
			continue
		}
		flags := "--keep-old"
		if f.Problem != "" {
			flags += " and --kit FILE"
		}
		text := fmt.Sprintf("%s To restore its backup, and keep the present files under another name, plan again with %s.",
			workload.DescribeMove(f.Hostname, f.Backup.Hostname), flags)
		warnings = append(warnings, workload.Warning{Service: f.Service, Text: text})
	}
	return warnings
}
