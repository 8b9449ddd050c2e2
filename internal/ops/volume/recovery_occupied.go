package volume

import (
	"context"
	"errors"
	"fmt"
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
	accept := fmt.Sprintf(" Only if the present files are right, run `swarmdr services release %s`.", sanitize.ShellWord(failed.Service))
	if failed.isIdleWithData() {
		accept = acceptAdvice(failed.Service)
	}
	return replaceAdvice(failed.Service, failed.Hostname, r.At) + accept + " Then repeat this command."
}

func acceptAdvice(service string) string {
	return fmt.Sprintf(" Only if the new data is right, run `swarmdr volume backup %s --accept`.", sanitize.ShellWord(service))
}

// movedWarnings announces the problems of movedProblems. It also names the services whose backups cannot be decrypted.
func (r *Recovery) movedWarnings(p *recovery.Plan) (warnings []string) {
	fates := p.Fates()
	for _, f := range r.forecasts {
		if f.movedFrom != "" && fates.Of(f.Service, f.NodeID).Action == workload.ReportMove {
			warnings = append(warnings, fmt.Sprintf("service %s: %s The run keeps what it has written since. %s",
				f.Service, workload.DescribeMove(f.Hostname, f.Backup.Hostname), replaceAdvice(f.Service, f.Hostname, r.Point(&p.Evidence))))
		}
	}
	return warnings
}

// movedProblems reports the services that run without the data of a lost node, until the operator has restored
// that data or has accepted the new.
func (r *restorer) movedProblems(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) (problems []recovery.Problem) {
	for _, b := range p.Services.Moved {
		s := r.inventory.Service(b.Service)
		if s == nil || b.Name == "" {
			continue
		}
		home, runsThere := homeOn(s, nodeIDs[b.NodeID], b.NodeID)
		if !runsThere || r.wasRestored(b, home.NodeID) || wasAccepted(s, b, home.NodeID) {
			continue
		}
		left := r.index.Find(ctx, b.Name)
		if left == nil {
			left = &volumes.Backup{Hostname: b.MovedFrom}
		}
		problems = append(problems, recovery.Problem{
			Service: s.Name, Reason: workload.DescribeMove(home.Hostname, left.Hostname),
			Remedy: replaceAdvice(s.Name, home.Hostname, r.At) + acceptAdvice(s.Name) + " Then repeat this command.",
		})
	}
	return problems
}
