package quorum

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// singleBackupInterval applies to a sole manager that has no backup schedule.
const singleBackupInterval = 24 * time.Hour

// IsSingle reports whether the swarm intentionally has only one manager.
func (v View) IsSingle() bool { return v.SingleManager && len(v.Voters) == 1 }

func (v View) findSingle(f *Findings) {
	name := v.Voters[0].name()
	switch {
	case !v.SingleManager:
		f.Add(StatusWarning, CodeSingle, "", "the swarm has a single manager, so it has no redundancy").
			Fix(remedy.RunAfter("If that is intended", remedy.Cmd("swarmdr setup --single-manager")))
	case len(v.Stores) > 0 && !slices.ContainsFunc(v.Stores, func(s Store) bool { return !s.OnHost }):
		f.Add(StatusWarning, CodeOnHost, name, "all backups are on the disk of %s, the only manager, and would be lost with it", name).
			Fix(remedy.Say("Run %s with a bucket or a mounted share", remedy.Cmd("swarmdr setup --store URL")))
		fallthrough
	default:
		f.AddFor("only-server", StatusOK, CodeSingle, "", "%s is the only manager, as intended", name).Explain("If it is lost, you need the backups")
	}
}

// backupAge returns the age of the backups. A sole manager gets a default interval, so that its backups become
// stale even if nothing schedules them.
func (v View) backupAge() Age {
	a := v.Backup
	if v.IsSingle() {
		a.Every = cmp.Or(a.Every, singleBackupInterval)
	}
	return a
}

func (v View) findReplacedSwarm(f *Findings) {
	for _, m := range v.reporting() {
		old := m.Facts.ReplacedCluster
		if old == "" {
			continue
		}
		putBack := remedy.Cmd("swarmdr recover plan --other-swarm --snapshot latest --cluster", old, "--identity", "FILE")
		if m.Facts.hasKit() {
			putBack = remedy.Cmd("swarmdr recover plan --other-swarm --kit FILE")
		}
		f.Add(StatusCritical, CodeSwarmReplaced, m.name(), "the swarm of %s was replaced: it was in the cluster %s, and is now in another one", m.name(), old).
			Fix(remedy.RunAfter("To put the old swarm back", putBack.On(m.name()))).
			Fix(remedy.RunAfter("To keep the new swarm", remedy.Cmd("swarmdr recover accept").On(m.name())))
	}
}
