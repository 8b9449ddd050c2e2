// Package status shows a health.Report on one screen of a terminal, as package web does
// in a browser.
package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Summary is a report and its problems.
type Summary struct {
	Status   quorum.Status    `json:"status"`   // of the worst problem
	Agent    bool             `json:"agent"`    // whether this manager's agent responds
	Problems []quorum.Finding `json:"problems"` // the worst first, advice last
	// Causes explain why this manager is down, or would be after a restart.
	Causes []cause.Cause `json:"causes,omitempty"`
	// Services does not affect Status. If the services are not known, ServicesError explains why.
	Services      *workload.Summary   `json:"services,omitempty"`
	ServicesError string              `json:"services_error,omitempty"`
	Protection    []health.Protection `json:"protection,omitempty"`
	// ConfigWarnings concern this manager's configuration file. They do not affect Status.
	ConfigWarnings []config.Problem `json:"config_warnings,omitempty"`
	health.Report
}

// row is a label and its text.
type row struct {
	label, text string
	style       terminal.Style
}

// labelWidth is wide enough for "critical".
const labelWidth = 10

// Text returns the human-readable summary. Ages count from the time of the report.
func (s Summary) Text(screen terminal.Screen) string {
	var blocks []string
	for _, r := range s.headline() {
		blocks = append(blocks, screen.Field(r.label, labelWidth, r.style, r.text))
	}
	if len(s.Causes) > 0 {
		blocks = append(blocks, CausesText(screen, s.Causes))
	}
	for _, rows := range [][]row{s.verdict(), s.managers(), s.facts(), s.configWarnings(), s.problems()} {
		width := labelWidth
		block := ""
		for _, r := range rows {
			if need := len(r.label) + 2; screen.Columns == 0 || need <= screen.Columns/3 {
				width = max(width, need)
			}
		}
		for _, r := range rows {
			block += screen.Field(r.label, width, r.style, r.text)
		}
		if block != "" {
			blocks = append(blocks, block)
		}
	}
	return strings.Join(blocks, "\n")
}

func (s Summary) verdict() []row {
	style := terminal.Good
	for _, p := range s.Problems {
		if p.Text == s.Quorum.Sentence {
			style = styleOf(p.Status)
		}
	}
	return []row{{"Quorum", s.Quorum.Sentence, style}}
}

func (s Summary) managers() (rows []row) {
	for _, m := range s.Quorum.Managers {
		state, style := stateOf(m)
		backup := "no backup"
		if i := slices.IndexFunc(s.Snapshots, func(one health.Snapshot) bool { return one.NodeID == m.NodeID }); i >= 0 {
			backup = "backup " + s.ago(s.Snapshots[i].At)
		} else if s.SnapshotsAt.IsZero() {
			backup = "backup unknown"
		}
		text := state + ", " + backup
		if m.Self {
			text += " (here)"
		}
		rows = append(rows, row{cmp.Or(m.Hostname, m.NodeID), text, style})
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

func (s Summary) facts() []row {
	return slices.Concat(s.services(), s.backup(), s.data(), s.protection(), s.shipping(), s.drill(), s.serviceDrills(), s.next(), s.autopilot())
}

func (s Summary) services() []row {
	switch {
	case s.ServicesError != "":
		return []row{{"Services", "unknown: " + s.ServicesError, terminal.Warning}}
	case s.Services == nil:
		return nil
	case s.Services.Serious():
		return []row{{"Services", s.Services.String() + "; see `swarmdr services`", terminal.Warning}}
	}
	return []row{{"Services", s.Services.String(), terminal.Plain}}
}

func (s Summary) autopilot() []row {
	if s.Autopilot == nil {
		return nil
	}
	return []row{{"Autopilot", s.Autopilot.Mode() + ": " + s.Autopilot.Next, terminal.Plain}}
}

func (s Summary) backup() []row {
	if len(s.Snapshots) == 0 && s.SnapshotsAt.IsZero() {
		return []row{{"Backup", "unknown", terminal.Warning}}
	}
	if len(s.Snapshots) == 0 && s.HasOtherTimeline() {
		return []row{{"Backup", "none of this swarm's timeline", terminal.Warning}}
	}
	if len(s.Snapshots) == 0 {
		return []row{{"Backup", "none yet", terminal.Warning}}
	}
	last := slices.MaxFunc(s.Snapshots, func(a, b health.Snapshot) int { return a.At.Compare(b.At) })
	proof := row{"Verified", "decrypted, replayed, read back", terminal.Plain}
	if last.IsBad() {
		proof = row{"Verified", "failed: do not recover from this snapshot", terminal.Bad}
	}
	return []row{{"Backup", fmt.Sprintf("%s, %s, of %s", s.ago(last.At), last.Mode, cmp.Or(last.Hostname, last.NodeID)), terminal.Plain}, proof}
}

// data names the services with local data, each with its oldest backup.
func (s Summary) data() []row {
	const maxServices = 6
	var parts []string
	for _, b := range health.Oldest(s.Data.All()) {
		parts = append(parts, b.Service+": "+b.Describe(s.At))
	}
	if len(parts) == 0 {
		return nil
	}
	if more := len(parts) - maxServices; more > 0 {
		parts = append(parts[:maxServices], fmt.Sprintf("%d more in `swarmdr services`", more))
	}
	return []row{{"Volumes", "last backup of " + strings.Join(parts, ", "), terminal.Plain}}
}

// protection answers what the loss of all hosts would leave.
func (s Summary) protection() (rows []row) {
	list := func(names []string) string { return words.ListSome(names, 6) }
	if n := len(s.Protection); n > 0 {
		one := row{"Protected", fmt.Sprintf("%d of %s", len(health.ServicesIn(s.Protection, health.Protected)), words.Count(n, "service", "services")), terminal.Plain}
		for _, other := range [][2]string{{health.Unprotected, "not protected"}, {health.NotKnown, "not known"}, {health.Excluded, "excluded"}} {
			if names := health.ServicesIn(s.Protection, other[0]); len(names) > 0 {
				one.text += "; " + other[1] + ": " + list(names)
			}
		}
		rows = append(rows, one)
	}
	for _, group := range health.Caveats(s.Protection) {
		rows = append(rows, row{"", list(group.Services) + ": " + group.Text, terminal.Plain})
	}
	if s.Data != nil && len(s.Data.Outside) > 0 {
		rows = append(rows, row{"Outside", "not recovered: " + words.Plural(len(s.Data.Outside), "container ", "containers ") + list(s.Data.Outside), terminal.Plain})
	}
	return rows
}

func (s Summary) shipping() []row {
	worst := s.WorstShipping()
	if worst == nil {
		return nil
	}
	return []row{{"Shipping", worst.Sentence(), styleOf(worst.Status())}}
}

func (s Summary) drill() []row {
	d := s.Drill
	switch {
	case d == nil:
		return []row{{"Drill", "none yet on a manager", terminal.Plain}}
	case d.OK:
		text := fmt.Sprintf("%s%s, recovered in %s", s.ago(d.At), d.OnHost(), units.Seconds(cmp.Or(d.Recovery, d.Took)))
		if d.NotCovered != "" {
			text += "; not covered: " + d.NotCovered
		}
		return []row{{"Drill", text, terminal.Plain}}
	default:
		return []row{{"Drill", "failed " + s.ago(d.At) + d.OnHost(), terminal.Bad}}
	}
}

// serviceDrills names the services with the same result together.
func (s Summary) serviceDrills() []row {
	var results []string
	names := map[string][]string{}
	for _, d := range s.ServiceDrills() {
		text := d.Describe(s.At)
		if names[text] == nil {
			results = append(results, text)
		}
		names[text] = append(names[text], d.Service)
	}
	for i, text := range results {
		results[i] = words.List(names[text]) + " " + text
	}
	if len(results) == 0 {
		return nil
	}
	return []row{{"Started", "in a drill: " + strings.Join(results, "; "), terminal.Plain}}
}

func (s Summary) next() (rows []row) {
	for _, one := range slices.SortedStableFunc(slices.Values(s.Schedules), func(a, b health.Schedule) int { return a.Next.Compare(b.Next) }) {
		switch {
		case one.Running:
			rows = append(rows, row{text: one.Name + " is running"})
		case !one.Next.IsZero():
			rows = append(rows, row{text: one.Name + " in " + units.Age(max(one.Next.Sub(s.At), 0))})
		}
	}
	switch {
	case !s.Agent:
		return []row{{"Next", "nothing, because the local agent is unreachable", terminal.Warning}}
	case len(rows) == 0:
		return []row{{"Next", "nothing is scheduled", terminal.Warning}}
	}
	rows[0].label = "Next"
	return rows
}

func (s Summary) ago(at time.Time) string { return units.Age(s.At.Sub(at)) + " ago" }
