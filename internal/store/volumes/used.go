package volumes

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// SavingDelay is how long after its deployment an image is usually saved at the latest.
const SavingDelay = time.Hour

// UsedAt returns the backups that a restore at a time may read, from whichever store and timeline it takes them.
func UsedAt(all []*Backup, at time.Time) []*Backup {
	names, runs := map[string]bool{}, map[string]bool{}
	isComplete := map[[5]string]bool{}
	for _, b := range NewestFirst(all) {
		series := [5]string{b.Store.URL(), b.Lineage.Own().ID, b.Service, b.NodeID}
		if b.Method == workload.Save && b.Image != nil {
			series[4] = b.Image.Platform
		}
		switch {
		case isComplete[series]:
		case b.Finished.After(at):
			names[b.Name()] = names[b.Name()] || (b.Method == workload.Save && b.Started.Sub(at) < SavingDelay)
		default:
			isComplete[series] = len(b.Suspect) == 0 && !b.Damaged
			names[b.Name()] = true
			runs[b.Run] = b.Run != ""
			for _, shared := range b.LastGood {
				names[shared.Backup] = true
			}
		}
	}

	// A run copies a share only once, and may finish with a nested database after that time.
	isCompanion := func(b *Backup) bool {
		return runs[b.Run] && (b.Finished.After(at) || slices.ContainsFunc(b.Parts, func(p Part) bool { return p.Shared }))
	}
	return slices.DeleteFunc(slices.Clone(all), func(b *Backup) bool { return !names[b.Name()] && !isCompanion(b) })
}
