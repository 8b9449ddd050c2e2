package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Ages returns the newest good backup and drill, with the intervals of their schedules.
func (r *Report) Ages() (backup, drill quorum.Age) {
	backup.Every, drill.Every = r.shortestInterval("backup"), r.shortestInterval("drill")
	for _, s := range r.Snapshots {
		if !s.IsBad() && s.At.After(backup.At) {
			backup.At = s.At
		}
	}
	listed := !r.SnapshotsAt.IsZero() && r.SnapshotsError == ""
	backup.Never = backup.Every > 0 && listed && backup.At.IsZero() && !r.HasOtherTimeline()
	backup.Gone = listed && len(r.Snapshots) == 0 && slices.ContainsFunc(r.Schedules, r.hasBackedUp)
	if good := r.Drill.Good(); good != nil {
		drill.At = good.At
	}
	drill.Never = drill.Every > 0 && drill.At.IsZero()
	return backup, drill
}

// hasBackedUp reports whether a schedule has stored a snapshot before the stores were listed.
func (r *Report) hasBackedUp(s Schedule) bool {
	name, _, _ := strings.Cut(s.Command, " ")
	return name == "backup" && !s.LastSuccess.IsZero() && s.LastSuccess.Before(r.SnapshotsAt)
}

// HasOtherTimeline reports whether a store has good snapshots, but none of this swarm's timeline.
func (r *Report) HasOtherTimeline() bool {
	return slices.ContainsFunc(r.Stores, func(s quorum.Store) bool { return s.Timeline == "" && s.IsDisplaced() })
}

// shortestInterval returns 0 if no schedule runs the command.
func (r *Report) shortestInterval(command string) (every time.Duration) {
	for _, s := range r.Schedules {
		name, _, _ := strings.Cut(s.Command, " ")
		if name == command && s.Every > 0 && (every == 0 || s.Every < every) {
			every = s.Every
		}
	}
	return every
}

// LastDrill returns the latest drill, or nil. If that drill failed, its LastGood is the latest
// successful drill in any of the arguments. Its Services come from all of them.
func LastDrill(drills ...*Drill) *Drill {
	var last, good *Drill
	var services []ServiceDrill
	for _, d := range drills {
		last, good = later(last, d), later(good, d.Good())
		services = mergeServices(services, cmp.Or(d, &Drill{}).Services)
	}
	if last == nil {
		return nil
	}
	merged := *last
	merged.Services = services
	if !last.OK {
		merged.LastGood = good
	}
	return &merged
}

func mergeServices(all, more []ServiceDrill) []ServiceDrill {
	for _, s := range more {
		i, found := slices.BinarySearchFunc(all, s.Service, func(s ServiceDrill, name string) int { return cmp.Compare(s.Service, name) })
		if !found {
			all = slices.Insert(all, i, s)
		}
		if s.At.After(all[i].At) {
			all[i].Result, all[i].At = s.Result, s.At
		}
		if s.PassedAt.After(all[i].PassedAt) {
			all[i].PassedAt = s.PassedAt
		}
		if s.DumpLoadedAt.After(all[i].DumpLoadedAt) {
			all[i].DumpLoadedAt = s.DumpLoadedAt
		}
	}
	return all
}

// ServiceDrills returns Drill.Services without the services that are known to be removed.
func (r *Report) ServiceDrills() []ServiceDrill {
	return slices.DeleteFunc(slices.Clone(cmp.Or(r.Drill, &Drill{}).Services), func(s ServiceDrill) bool {
		return r.Data != nil && !slices.ContainsFunc(r.Data.Protection, func(p Protection) bool { return p.Service == s.Service })
	})
}

// Describe returns words such as "passed 3 days ago".
func (s ServiceDrill) Describe(now time.Time) string {
	ago := func(t time.Time) string { return units.DescribeAge(now.Sub(t)) + " ago" }
	text := map[string]string{Passed: "passed " + ago(s.At), Failed: "failed " + ago(s.At), NotTested: "left out"}[s.Result]
	if s.Result != Passed && !s.PassedAt.IsZero() {
		text += " (last passed " + ago(s.PassedAt) + ")"
	}
	return text
}

// Good returns d if it succeeded, otherwise the last good drill before it, or nil.
func (d *Drill) Good() *Drill {
	if d == nil || d.OK {
		return d
	}
	return d.LastGood
}

func later(a, b *Drill) *Drill {
	if a == nil || (b != nil && b.At.After(a.At)) {
		return b
	}
	return a
}

// Rejudge evaluates s again with the backups, drills and schedules of r, which change between checks.
func (s Result) Rejudge(r *Report) Result {
	if len(s.Verdict.View.Voters) == 0 {
		return s // the check failed
	}
	view := s.Verdict.View
	view.Backup, view.Drill = r.Ages()
	view.Failing, view.Autopilot = r.Failing(), r.Autopilot.QuorumFindings()
	view.Stores, view.Data = r.currentStores(), r.Data.findings(r.Schedules, true)
	return s.judge(view)
}

func (s Result) judge(view quorum.View) Result {
	s.Verdict = quorum.Judge(view)
	s.Quorum.Status = s.Verdict.Status.String()
	s.Quorum.Findings = slices.Clone(s.Verdict.Findings)
	return s
}

// Failing returns the schedules whose last run failed.
func (r *Report) Failing() []quorum.Failing {
	var all []quorum.Failing
	for _, s := range r.Schedules {
		if s.Failures == 0 {
			continue
		}
		f := quorum.Failing{Name: s.Name, Runs: s.Failures, Runbook: s.Runbook()}
		if s.Last != nil {
			f.Error = s.Last.Error
		}
		all = append(all, f)
	}
	return all
}
