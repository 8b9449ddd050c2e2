package restore

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Losses is the data that a recovery loses, or may lose, by cause.
type Losses struct {
	// Restored names the services that lose what they wrote after their backups. Oldest is the oldest of those backups.
	Restored []string
	Oldest   recovery.DataBackup
	// Lacking data is missing and is not restored, so its service stays held. So is InBackup, but it can be restored later.
	Lacking, InBackup workload.Fates
	// Unconfirmed data may still be on its host, but its service stays held.
	Unconfirmed workload.Fates
	// Unchecked data has no usable backup. The run looks for it when its host returns.
	Unchecked workload.Fates
	// Unplaced data gets no host.
	Unplaced workload.Fates
	// These services run on another node without their data. The run restores only those in Replaced.
	Replaced, Moved, MovedWithoutKit, MovedWithoutBackup workload.Fates
	Shares                                               ShareLosses
	// Unverified names the services that run on a new node, which may lack their data.
	Unverified []string
	// OtherFiles names the services whose present files may be incomplete or outdated.
	OtherFiles []string
}

// ShareLosses is the data on shares that the plan has not found intact.
type ShareLosses struct {
	// Services have lost the files of Paths. Oldest is the time of their oldest backup.
	Services, Paths []string
	Oldest          time.Time
	// Unchecked names the services whose shares only the run can check.
	Unchecked []string
}

// LossesOf does no I/O. The forecasts affect only Restored, Oldest, Lacking and InBackup.
func LossesOf(p *recovery.Plan, forecasts []Forecast) (l Losses) {
	if p.Services == nil {
		return l
	}
	for _, f := range p.Fates() {
		if !lacksOnlyLostShares(p.Services.Shares, f) {
			l.addFate(f, forecasts)
		}
	}
	for _, c := range p.Services.Shares {
		l.Shares.add(c)
		if c.State == workload.Depleted {
			l.OtherFiles = appendName(l.OtherFiles, c.Service)
		}
	}
	for _, found := range p.Services.Found {
		if found.Backup.Predecessor != "" {
			l.Unverified = appendName(l.Unverified, found.Backup.Service)
		}
	}
	for _, b := range p.Services.Restores {
		isOldest := l.Oldest.Service == "" || b.Started.Before(l.Oldest.Started)
		if isOldest && slices.Contains(l.Restored, b.Service) {
			l.Oldest = b
		}
		if b.Final {
			l.OtherFiles = appendName(l.OtherFiles, b.Service)
		}
	}
	return l
}

func (l *Losses) addFate(f workload.Fate, forecasts []Forecast) {
	switch f.Action {
	case workload.Restore:
		if restoresLocalData(forecasts, f) {
			l.Restored = appendName(l.Restored, f.Service)
		}
		if f.Replaces {
			l.Replaced = append(l.Replaced, f)
		}
	case workload.StayHeld:
		isBackup := func(b Forecast) bool {
			return b.Service == f.Service && b.NodeID == f.NodeID && b.Backup.Method != workload.Save
		}
		switch {
		case len(f.Missing) == 0 && len(f.Unchecked) > 0:
			l.Unconfirmed = append(l.Unconfirmed, f)
		case f.HasBackup, slices.ContainsFunc(forecasts, isBackup):
			l.InBackup = append(l.InBackup, f)
		default:
			l.Lacking = append(l.Lacking, f)
		}
	case workload.CheckOnReturn:
		if len(f.Unchecked) > 0 {
			l.Unchecked = append(l.Unchecked, f)
		}
	case workload.LeaveInBackup:
		l.Unplaced = append(l.Unplaced, f)
	case workload.ReportMove:
		isSameData := func(other workload.Fate) bool { return other.Service == f.Service && other.MovedFrom == f.MovedFrom }
		switch {
		case f.Backup != "":
			l.Moved = append(l.Moved, f)
		case f.HasBackup:
			l.MovedWithoutKit = append(l.MovedWithoutKit, f)
		case !slices.ContainsFunc(l.MovedWithoutBackup, isSameData):
			l.MovedWithoutBackup = append(l.MovedWithoutBackup, f)
		}
	case workload.Keep:
	}
}

func (l *ShareLosses) add(c recovery.ShareCheck) {
	if !c.State.IsLost() {
		l.Unchecked = appendName(l.Unchecked, c.Service)
		return
	}
	if len(l.Services) == 0 || c.Started.Before(l.Oldest) {
		l.Oldest = c.Started
	}
	l.Services = appendName(l.Services, c.Service)
	l.Paths = appendName(l.Paths, c.Data.String())
}

// lacksOnlyLostShares reports whether the lost shares are all the data that a service lacks.
func lacksOnlyLostShares(shares recovery.ShareChecks, f workload.Fate) bool {
	lacking := slices.Concat(f.Missing, f.Unchecked)
	if len(lacking) == 0 || f.Action == workload.Restore || f.Action == workload.ReportMove {
		return false
	}
	for _, d := range lacking {
		if !slices.ContainsFunc(shares.Of(f.Service), func(c recovery.ShareCheck) bool { return c.Data == d && c.State.IsLost() }) {
			return false
		}
	}
	return true
}

// restoresLocalData is false if a planned restore has only shares, or mounts that were empty beside those that the host has.
func restoresLocalData(forecasts []Forecast, fate workload.Fate) bool {
	i := slices.IndexFunc(forecasts, func(f Forecast) bool {
		return f.Restores && f.Service == fate.Service && f.Backup.Name() == fate.Backup
	})
	if i < 0 || len(forecasts[i].Backup.Parts) == 0 {
		return true
	}
	f := forecasts[i]
	hasOldDisk := slices.ContainsFunc(f.Backup.Parts, func(p volumes.Part) bool { return !p.Shared && slices.Contains(f.Kept, p.Data) })
	return slices.ContainsFunc(f.Backup.Parts, func(p volumes.Part) bool {
		staysEmpty := hasOldDisk && p.Files == 0 && p.FileSystem != ""
		return !p.Shared && !staysEmpty && !slices.Contains(f.Kept, p.Data)
	})
}

func appendName(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}
