package web

import (
	"cmp"
	"fmt"
	"html/template"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

const staleAfter = 2 * time.Minute

// Each grade has a colour, a symbol and a word.
const (
	ok       = "ok"
	warning  = "warning"
	critical = "critical"
	unknown  = "unknown"
)

// view is the data of the page's template.
type view struct {
	Style  template.CSS
	Script template.JS

	Title, Grade, Word, Sentence string
	Host, Version                string
	At                           when
	Stale                        string // why the report is not to be trusted
	Reasons                      []line // further lines below the verdict

	Report    bool
	Ring      ring
	Facts     []fact
	Zones     []line
	Findings  []finding
	More      int // findings that are not shown
	Managers  table
	Autopilot autopilotView
	Schedules table
	Store     []line
	Snapshots table
	Data      table
	DataNotes []line
	Drill     []line
	Changes   table
	Old       []line // why the changes are old
}

// line is a text with an optional grade or time.
type line struct {
	Grade, Text string
	When        when
	Quiet       bool
	Code        bool
}

type fact struct {
	Name  string
	Lines []line
}

func show(r *health.Report, now time.Time) view {
	v := view{Style: template.CSS(style), Script: template.JS(script), Grade: unknown, Word: unknown, Sentence: "There is no report yet: the agent has just started. Look again in a minute."}
	if r != nil {
		v.Report = true
		v.verdict(r, clock{now})
		v.sections(r, clock{now})
	}
	v.Title = v.Word + ": " + v.Sentence
	if v.Host != "" {
		v.Title += " — " + v.Host
	}
	return v
}

func (v *view) sections(r *health.Report, c clock) {
	v.Ring = draw(r.Quorum)
	v.Facts = c.facts(r)
	v.Zones = zones(r.Quorum)
	v.Findings, v.More = findings(r.Quorum.Findings)
	v.Managers = c.managers(r)
	v.Autopilot = c.autopilot(r.Autopilot)
	v.Schedules = c.schedules(r.Schedules)
	v.Store = c.store(r)
	v.Snapshots = c.snapshots(r.Snapshots)
	if r.Data != nil {
		v.Data, v.DataNotes = c.data(r.Data)
	}
	v.Drill = c.drill(r.Drill, r.Quorum)
	v.Changes = c.changes(r.Changes, r.Quorum)
	if r.ChangesError != "" {
		v.Old = append(v.Old, line{Grade: warning, Text: "The log could not be read since: " + text(r.ChangesError)})
	}
	if !r.ChangesAt.IsZero() {
		v.Old = append(v.Old, line{Text: "The log was read", When: c.when(r.ChangesAt), Quiet: true})
	}
}

func (v *view) verdict(r *health.Report, c clock) {
	v.Host, v.Version, v.At = name(cmp.Or(r.Local.Hostname, r.Local.NodeID)), name(r.Version), c.when(r.At)
	v.Grade = gradeOf(r.Quorum.Status)
	v.Word, v.Sentence = v.Grade, sentence(text(r.Quorum.Sentence))
	v.Stale = c.stale(r)
	may := stop(r.Quorum)
	if v.Stale != "" {
		v.Word, v.Grade = "stale, was "+v.Grade, unknown
		may = line{Grade: unknown, Text: "Whether this manager can be stopped is not known."}
	}
	v.Reasons = append(worstFinding(r.Quorum), may, c.lease(r.Lease))
	if r.Local.Held != nil {
		v.Reasons = append(worstFinding(r.Quorum), c.held(r)...)
	}
}

// stale returns why a report is out of date, or "".
func (c clock) stale(r *health.Report) string {
	age := c.now.Sub(r.At)
	switch {
	case r.At.IsZero():
		return "The report does not say when it was made. What follows may be out of date."
	case age > staleAfter:
		return fmt.Sprintf("This report is %s old. What follows may be out of date: check whether the agent on this manager hangs.", units.Age(age))
	case age < -staleAfter:
		return fmt.Sprintf("This report is from %s ahead: the clock of this manager went back. Its age is unknown.", units.Age(-age))
	case !r.Quorum.At.IsZero() && c.now.Sub(r.Quorum.At) > staleAfter:
		return fmt.Sprintf("The swarm was last checked %s ago. What follows may be out of date.", units.Age(c.now.Sub(r.Quorum.At)))
	}
	return ""
}

func stop(q health.Quorum) line {
	switch {
	case q.SafeToStop && q.StopCaveat() != "":
		return line{Grade: warning, Text: "This manager can be stopped safely" + text(strings.ReplaceAll(q.StopCaveat(), "`", "")) + "."}
	case q.SafeToStop:
		return line{Grade: ok, Text: "This manager can be stopped without harm."}
	case q.Why != "":
		return line{Grade: warning, Text: "Do not stop this manager: " + text(q.Why)}
	default:
		return line{Grade: warning, Text: "Do not stop this manager."}
	}
}

// held replaces the lines about stopping while this engine is held.
func (c clock) held(r *health.Report) []line {
	h := r.Local.Held
	return []line{
		{Grade: warning, Text: fmt.Sprintf("dockerd of this manager is kept stopped for a recovery on %s (token %s), since", nameOf(r.Quorum, h.From), name(h.Token)), When: c.when(h.Since)},
		{Text: "If it is started by hand, the agent stops it again. Once that recovery is over or abandoned, this command on this manager starts it:"},
		{Text: "swarmdr recover unfence", Code: true},
	}
}

func (c clock) lease(l *health.Lease) line {
	switch {
	case l == nil:
		return line{Text: "Nobody holds the lease: no manager is being stopped.", Quiet: true}
	case l.Expires.Before(c.now):
		return line{Grade: warning, Text: name(l.Owner) + " held the lease to stop managers (" + text(l.Purpose) + "); it expired", When: c.when(l.Expires)}
	default:
		return line{Text: name(l.Owner) + " holds the lease to stop managers (" + text(l.Purpose) + "); it expires", When: c.when(l.Expires)}
	}
}

func gradeOf(status string) string {
	switch status {
	case ok, warning, critical:
		return status
	}
	return unknown
}

func sentence(s string) string {
	if s == "" {
		return "The agent has not checked the swarm yet."
	}
	if s[0] >= 'a' && s[0] <= 'z' {
		s = string(s[0]-'a'+'A') + s[1:]
	}
	return s + "."
}
