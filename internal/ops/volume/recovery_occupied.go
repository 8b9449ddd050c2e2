package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// replaceAdvice returns the sentence with the command that puts a backup in the place of other files. A recovery
// never does that by itself.
func replaceAdvice(service, hostname string, at time.Time) string {
	command := "swarmdr volume restore " + sanitize.ShellWord(service) + " --on " + sanitize.ShellWord(hostname)
	if !at.IsZero() {
		command += " --at " + at.UTC().Format(time.RFC3339Nano)
	}
	return "To restore the backup, and keep the present files on " + hostname + " under another name, run `" + command + " --keep-old --kit FILE`."
}

func (r *restorer) remedyFor(failed *Step) string {
	if !errors.Is(failed.err, node.ErrHasData) {
		return "Correct the cause, and repeat this command. For other choices, see `swarmdr volume restore --help`."
	}
	return replaceAdvice(failed.Service, failed.Hostname, r.At) + " Then repeat this command."
}

func movedReason(hostname string, left *volumes.Backup) string {
	return fmt.Sprintf("Swarm has started it on %s, without the data that it had on %s.", hostname, left.Hostname)
}

// movedWarnings announces the problems of movedProblems. It also names the services whose backups cannot be decrypted.
func (r *Recovery) movedWarnings(p *recovery.Plan) (warnings []string) {
	for _, f := range r.forecasts {
		isChosen := slices.ContainsFunc(p.Services.Moved, func(b recovery.DataBackup) bool { return b.Name == f.Backup.Name() && b.NodeID == f.NodeID })
		if isChosen || (f.movedFrom != "" && f.Problem != "") {
			warnings = append(warnings, fmt.Sprintf("service %s: %s The run keeps what it has written since. %s",
				f.Service, movedReason(f.Hostname, f.Backup), replaceAdvice(f.Service, f.Hostname, r.Point(&p.Evidence))))
		}
	}
	return warnings
}

// movedProblems reports the services that run without the data of a lost node, until the operator has restored
// that data or has accepted the new.
func (r *restorer) movedProblems(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) (problems []recovery.Problem) {
	for _, b := range p.Services.Moved {
		s := r.inventory.Service(b.Service)
		if s == nil {
			continue
		}
		home, runsThere := homeOn(s, nodeIDs[b.NodeID], b.NodeID)
		if !runsThere || r.wasRestored(b, home.NodeID) {
			continue
		}
		if own := itemOf(s, home).Good; own != nil && own.NodeID == home.NodeID && own.Started.After(b.Started) {
			continue
		}
		left := r.index.Find(ctx, b.Name)
		if left == nil {
			left = &volumes.Backup{Hostname: b.MovedFrom}
		}
		accept := fmt.Sprintf(" Only if the new data is right, run `swarmdr volume backup %s --accept`.", sanitize.ShellWord(s.Name))
		problems = append(problems, recovery.Problem{
			Service: s.Name, Reason: movedReason(home.Hostname, left),
			Remedy: replaceAdvice(s.Name, home.Hostname, r.At) + accept + " Then repeat this command.",
		})
	}
	return problems
}

// wasRestored reports whether the service of b has had a restore on a node since b was made.
func (r *restorer) wasRestored(b recovery.DataBackup, nodeID string) bool {
	return r.inventory.Model.Policy().Runs.RestoredAt(b.Service, nodeID).After(b.Started)
}

// refuseOccupied fails the steps that would keep other files in place of data that the plan has found missing.
func (r *restorer) refuseOccupied(p *recovery.Plan, nodeIDs map[string]string, steps []*Step) {
	for _, step := range pending(steps) {
		missing := r.stillMissing(p, nodeIDs, step.node.ID)
		for _, f := range step.fills {
			for _, m := range f.request.Mounts {
				hasOwnDisk := m.Shared || slices.Contains(step.attached, m.Data) || (!m.ByHand && len(m.Options) > 0)
				if !hasOwnDisk && slices.Contains(step.Present, m.Data) && slices.Contains(missing, m.Data) {
					step.err = fmt.Errorf("%s is not empty, and %w", m.Data, node.ErrHasData)
				}
			}
		}
	}
}

// stillMissing returns the data that the plan has found missing for a node, and that no restore has supplied since.
func (r *restorer) stillMissing(p *recovery.Plan, nodeIDs map[string]string, nodeID string) (missing []workload.Data) {
	for _, h := range p.Evidence.Hosts {
		for _, need := range h.Missing {
			if nodeIDs[h.NodeID] == nodeID {
				missing = append(missing, need.Data)
			}
		}
	}
	for _, b := range p.Services.Restores {
		s := r.inventory.Service(b.Service)
		if s == nil || !r.wasRestored(b, nodeID) {
			continue
		}
		if home, _ := homeOn(s, nodeID); !home.Awaited { // otherwise the note is from before this loss
			missing = slices.DeleteFunc(missing, func(d workload.Data) bool { return anyContains(home.Data, d) })
		}
	}
	return missing
}
