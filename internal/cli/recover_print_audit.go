package cli

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// printAudit adds one line to a healthy run. The table follows if a mount is open, or with --verbose.
func printAudit(b *sheet, j *recovery.Journal) {
	a := j.Audit
	if a == nil {
		return
	}
	if len(a.Mounts) > 0 {
		b.field("Data", describeAudit(a))
	}
	if len(a.Open()) > 0 || (b.verbose && len(a.Mounts) > 0) {
		rows := [][]string{{"SERVICE", "NODE", "STATE", "MOUNT"}}
		for _, m := range a.Mounts {
			rows = append(rows, []string{m.Service, m.Hostname, string(m.State), m.Data.String()})
		}
		b.gap()
		b.WriteString(b.screen.Table(rows))
		b.gap()
	}

	var down []remark
	for _, f := range a.Short {
		if !slices.ContainsFunc(j.Problems, func(p recovery.Problem) bool { return p.Service == f.Service }) {
			down = append(down, remarkOn(f.Service, fmt.Sprintf("It runs %d of %s. %s", f.Running, words.Count(f.Expected, "task", "tasks"), f.Reason)))
		}
	}
	b.remarks("Down", down)
}

func describeAudit(a *workload.Audit) string {
	counts := map[workload.MountState]int{}
	for _, m := range a.Mounts {
		counts[m.State]++
	}
	var states []string
	for _, state := range []workload.MountState{workload.MountRestored, workload.MountEqual, workload.MountContinued, workload.MountAccepted, workload.MountOpen} {
		if counts[state] > 0 {
			states = append(states, fmt.Sprint(counts[state], " ", state))
		}
	}
	return fmt.Sprintf("Checked %s with a backup: %s.", words.Count(len(a.Mounts), "mount", "mounts"), words.List(states))
}
