package health

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Scheduler is what runs the schedules of a manager.
type Scheduler int

// The schedulers.
const (
	// ByAgent applies even while the agent is down.
	ByAgent Scheduler = iota
	// ByCron means that the schedules are the jobs in host.CronFile.
	ByCron
	// ByOperator means that neither is installed. The configured schedules then only say how old a backup may be.
	ByOperator
)

// CronSetup sets up a further manager of a swarm without agents, in which only the kit can supply the settings.
const CronSetup = "swarmdr setup --no-agent --kit FILE"

// findIdleManagers judges the managers of a swarm without agents by their snapshots. A manager whose cron does not run
// cannot report that itself, and no other one backs up its data.
func (r *Report) findIdleManagers() (all quorum.Findings) {
	isListed := r.SnapshotsError == "" && len(r.Snapshots) > 0
	if r.Scheduler != ByCron || !isListed {
		return nil
	}
	every := cmp.Or(r.shortestInterval("backup"), defaultBackupInterval)
	for _, m := range r.Quorum.Managers {
		if m.Reach != "reachable" { // that has a finding of its own
			continue
		}
		i := slices.IndexFunc(r.Snapshots, func(s Snapshot) bool { return s.NodeID == m.NodeID })
		if i < 0 {
			all.AddFor("backup-failing", quorum.StatusWarning, quorum.CodeNotSetUp, m.Hostname, "%s has no backup", m.Hostname).
				Fix(remedy.Run(remedy.Cmd(CronSetup).On(m.Hostname)))
			continue
		}
		if age := r.At.Sub(r.Snapshots[i].At); quorum.IsOverdue(age, every) {
			all.Add(quorum.StatusWarning, quorum.CodeBackup, m.Hostname, "the last backup of %s is %s old, and one is due every %s",
				m.Hostname, units.DescribeAge(age), units.DescribeAge(every)).
				Fix(remedy.Say("Check that cron runs there, and has the file %s", host.CronFile)).
				Fix(remedy.Run(remedy.Cmd("swarmdr backup --mode hot").On(m.Hostname)))
		}
	}
	return all
}
