package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func (s view) facts() []row {
	return slices.Concat(
		s.margin(), s.managers(), s.services(), s.backup(), s.protection(), s.caveats(), s.volumes(), s.outside(),
		s.shipping(), s.drill(), s.serviceDrills(), s.next(), s.autopilot(),
	)
}

func (s view) margin() []row {
	style := terminal.Good
	for _, p := range s.Problems {
		if p.IsMargin() {
			style = styleOf(p.Status)
		}
	}
	return []row{{"Quorum", s.Quorum.Sentence, style}}
}

func (s view) managers() (rows []row) {
	for _, m := range s.Quorum.Managers {
		state, style := stateOf(m)
		backup := "no backup"
		if i := slices.IndexFunc(s.Snapshots, func(one health.Snapshot) bool { return one.NodeID == m.NodeID }); i >= 0 {
			backup = "backup " + s.ago(s.Snapshots[i].At)
		} else if s.SnapshotsAt.IsZero() {
			backup = "backup unknown"
		}
		text := cmp.Or(m.Hostname, m.NodeID) + " " + state + ", " + backup
		if s.verbose {
			text += ", node " + m.NodeID + " at " + m.Addr
		}
		if m.Self {
			text += " (this host)"
		}
		rows = append(rows, row{"", text, style})
	}
	return rows
}

func stateOf(m health.Member) (string, terminal.Style) {
	switch {
	case m.Local != nil && m.Local.Held != nil:
		return "kept stopped for a recovery", terminal.Warning
	case m.Local != nil && m.Local.State == "locked":
		return "locked", terminal.Bad
	case m.Reach == "unreachable":
		return m.Reach, terminal.Bad
	case m.Reach != "reachable":
		return "not checked", terminal.Warning
	case m.Leader:
		return "leader", terminal.Plain
	}
	return m.Reach, terminal.Plain
}

func (s view) services() []row {
	switch {
	case s.ServicesError != "":
		return []row{{"Services", "unknown: " + s.ServicesError, terminal.Warning}}
	case s.Services == nil:
		return nil
	case s.Services.Serious():
		return []row{{"Services", s.Services.String() + "; see `swarmdr services`", terminal.Warning}}
	case len(s.Protection) > 0 && !s.verbose: // the row Protected counts them
		return nil
	}
	return []row{{"Services", s.Services.String(), terminal.Plain}}
}

// backup describes the newest snapshot, if the rows of the managers do not.
func (s view) backup() []row {
	if len(s.Snapshots) == 0 && s.HasOtherTimeline() {
		return []row{{"Backup", "none of this swarm's timeline", terminal.Warning}}
	}
	if len(s.Snapshots) == 0 {
		return nil
	}
	last := slices.MaxFunc(s.Snapshots, func(a, b health.Snapshot) int { return a.At.Compare(b.At) })
	backup := row{"Backup", fmt.Sprintf("%s, %s, of %s", s.ago(last.At), last.Mode, cmp.Or(last.Hostname, last.NodeID)), terminal.Plain}
	switch {
	case last.IsBad():
		return []row{backup, {"Verified", "failed: do not recover from this snapshot", terminal.Bad}}
	case s.verbose:
		return []row{backup, {"Verified", "decrypted, replayed, read back", terminal.Plain}}
	case slices.ContainsFunc(s.Quorum.Managers, func(m health.Member) bool { return m.NodeID == last.NodeID }):
		return nil
	}
	return []row{backup}
}

// protection answers what the loss of all hosts would leave.
func (s view) protection() []row {
	if len(s.Protection) == 0 {
		return nil
	}
	text := fmt.Sprintf("%d of %s", len(health.ServicesIn(s.Protection, health.Protected)), words.Count(len(s.Protection), "service", "services"))
	var times []time.Time
	for _, p := range s.Protection {
		if p.State == health.Protected && !p.At.IsZero() {
			times = append(times, p.At)
		}
	}
	if len(times) > 0 {
		text += " (oldest data backup " + s.ago(slices.MinFunc(times, time.Time.Compare)) + ")"
	}
	for _, other := range [][2]string{{health.Unprotected, "not protected"}, {health.NotKnown, "cannot be checked now"}, {health.Excluded, "excluded"}} {
		if names := health.ServicesIn(s.Protection, other[0]); len(names) > 0 {
			text += "; " + other[1] + ": " + s.list(names)
		}
	}
	return append([]row{{"Protected", text, terminal.Plain}}, s.reasons()...)
}

// reasons explains the services that are not protected although the status is ok. An exclusion needs that only if no
// service is protected.
func (s view) reasons() (rows []row) {
	if s.Status != quorum.StatusOK {
		return nil
	}
	hasProtected := len(health.ServicesIn(s.Protection, health.Protected)) > 0
	queued := s.Queued()
	byReason := map[string][]string{}
	for _, p := range s.Protection {
		isCaveat := p.State == health.NotKnown
		if (p.IsAtRisk() || !hasProtected) && !isCaveat && !slices.Contains(queued, p.Service) {
			byReason[p.Reason] = append(byReason[p.Reason], p.Service)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		rows = append(rows, row{text: s.list(byReason[reason]) + ": " + reason})
	}
	return rows
}

func (s view) caveats() (rows []row) {
	for _, c := range health.Caveats(s.Protection) {
		isWarning := c.Text == health.StoreFailed && s.SnapshotsError != ""
		isNewRisk := !isWarning && c.Text != health.PinnedNote
		if isNewRisk || s.verbose {
			rows = append(rows, row{text: s.list(c.Services) + ": " + c.Text})
		}
	}
	return rows
}

// volumes names the services with local data, each with its oldest backup.
func (s view) volumes() (rows []row) {
	if !s.verbose {
		return nil
	}
	for _, b := range health.Oldest(s.Data.All()) {
		rows = append(rows, row{text: "last backup of " + b.Service + ": " + b.Describe(s.At)})
	}
	return labelled("Volumes", rows)
}

func (s view) outside() []row {
	if s.Data == nil || len(s.Data.Outside) == 0 {
		return nil
	}
	return []row{{"Outside", "not recovered: " + words.Plural(len(s.Data.Outside), "container ", "containers ") + s.list(s.Data.Outside), terminal.Plain}}
}

func (s view) shipping() []row {
	worst := s.WorstShipping()
	if worst == nil {
		return nil
	}
	return []row{{"Shipping", worst.Sentence(), styleOf(worst.Status())}}
}

func (s view) drill() []row {
	d := s.Drill
	switch {
	case d == nil && s.isBeforeSetup():
		return nil
	case d == nil:
		return []row{{"Drill", "none yet on a manager", terminal.Plain}}
	case d.OK:
		text := fmt.Sprintf("passed %s%s, recovered in %s", s.ago(d.At), d.OnHost(), units.Seconds(cmp.Or(d.Recovery, d.Took)))
		if d.NotCovered != "" {
			text += "; not covered: " + d.NotCovered
		}
		return []row{{"Drill", text, terminal.Plain}}
	default:
		return []row{{"Drill", "failed " + s.ago(d.At) + d.OnHost(), terminal.Bad}}
	}
}

// serviceDrills counts the services that have passed, and names the others.
func (s view) serviceDrills() (rows []row) {
	names := map[string][]string{}
	var passed []time.Time
	for _, d := range s.ServiceDrills() {
		switch {
		case s.verbose:
			rows = append(rows, row{text: d.Service + " " + d.Describe(s.At)})
		case d.Result == health.Passed:
			passed = append(passed, d.At)
		default:
			names[d.Result] = append(names[d.Result], d.Service)
		}
	}
	var parts []string
	if len(passed) > 0 {
		text := words.Count(len(passed), "service", "services") + " started in a drill"
		if oldest := slices.MinFunc(passed, time.Time.Compare); oldest.Before(s.Drill.At) {
			text += ", at most " + s.ago(oldest)
		}
		parts = append(parts, text)
	}
	for _, other := range [][2]string{{health.Failed, "failed"}, {health.NotTested, "left out"}} {
		if len(names[other[0]]) > 0 {
			parts = append(parts, other[1]+": "+s.list(names[other[0]]))
		}
	}
	if len(parts) > 0 {
		rows = append(rows, row{text: strings.Join(parts, "; ")})
	}
	return rows
}

func (s view) next() []row {
	var runs []string
	for _, one := range slices.SortedStableFunc(slices.Values(s.Schedules), func(a, b health.Schedule) int { return a.Next.Compare(b.Next) }) {
		name := one.Name
		if name == "hot" || name == "cold" { // the usual names of the schedules mean little on their own
			name += " backup"
		}
		switch {
		case one.Running:
			runs = append(runs, name+" (running now)")
		case one.Next.IsZero():
		case s.At.Sub(one.Next) > time.Minute:
			runs = append(runs, name+" (overdue)")
		default:
			runs = append(runs, name+" in "+units.Age(max(one.Next.Sub(s.At), 0)))
		}
	}
	switch {
	case s.isBeforeSetup():
		return nil
	case s.Scheduler == health.ByCron:
		return []row{{"Scheduled", "by cron: " + s.list(runs), terminal.Plain}}
	case s.Scheduler == health.ByOperator:
		return []row{{"Scheduled", "nothing that swarmdr knows of. For the cron file, run `swarmdr setup --no-agent`", terminal.Warning}}
	case !s.Agent:
		return []row{{"Scheduled", "nothing, because the local agent is unreachable", terminal.Warning}}
	case len(runs) == 0:
		return []row{{"Scheduled", "nothing", terminal.Warning}}
	}
	return []row{{"Scheduled", s.list(runs), terminal.Plain}}
}

func (s view) autopilot() []row {
	if s.Autopilot == nil {
		return nil
	}
	return []row{{"Autopilot", s.Autopilot.Mode() + ": " + s.Autopilot.Next, terminal.Plain}}
}

func (s view) ago(at time.Time) string { return units.Age(s.At.Sub(at)) + " ago" }
