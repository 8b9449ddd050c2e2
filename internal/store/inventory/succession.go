package inventory

import (
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// Succession has the evidence of what has become of the data on a host that is no longer in its swarm.
type Succession struct {
	// Own are the host's last backups. Continued are the newest backups of the swarm that has continued without it.
	Own, Continued []*volumes.Backup
}

// CurrentOn names the host on which the swarm has restored d, or on which all services of d have good data in its place.
// It returns "" unless the backups prove that. So data without a backup is never stale.
func (s Succession) CurrentOn(d workload.Data) (hostname string) {
	isStillNeeded := false
	for _, own := range s.Own {
		old, found := usageAt(own, d)
		if !found {
			continue
		}
		others := s.otherCopies(own.Service, old.Data)
		for _, b := range others {
			if isRestoredFrom(b, own, old) {
				return b.Hostname
			}
		}
		if len(others) == 1 && hasTakenOver(others[0], own, old.Data) { // several copies belong to replicas
			hostname = others[0].Hostname
		} else if !old.Idle {
			isStillNeeded = true
		}
	}
	if isStillNeeded {
		return ""
	}
	return hostname
}

// otherCopies returns the good backups of d that were not made on the host.
func (s Succession) otherCopies(service string, d workload.Data) []*volumes.Backup {
	return slices.DeleteFunc(slices.Clone(s.Continued), func(b *volumes.Backup) bool {
		isOwn := slices.ContainsFunc(s.Own, func(own *volumes.Backup) bool { return own.Name() == b.Name() })
		return isOwn || b.Service != service || !b.HasGood(d)
	})
}

// isRestoredFrom is false for an earlier restore, after which the service has returned to the host.
func isRestoredFrom(b, own *volumes.Backup, old volumes.Part) bool {
	p, _ := b.Part(old.Data)
	isNew := p.Restore != old.Restore && b.Started.After(own.Started)
	return isNew && path.Dir(volumes.RestoredBackup(p.Restore)) == path.Dir(own.Name())
}

// hasTakenOver relies on the doubt about a service that has moved without its data. That lasts until the operator accepts the move.
func hasTakenOver(b, own *volumes.Backup, d workload.Data) bool {
	p, _ := b.Usage(d)
	old, _ := own.Usage(d)
	return b.NodeID != own.NodeID && !p.Idle && p.UsedSince.After(old.UsedUntil)
}

// usageAt is Backup.Usage for a path that is cleaned.
func usageAt(b *volumes.Backup, d workload.Data) (volumes.Part, bool) {
	for _, p := range b.Parts {
		if p.Kind == d.Kind && path.Clean(p.Source) == d.Source {
			return b.Usage(p.Data)
		}
	}
	return volumes.Part{}, false
}
