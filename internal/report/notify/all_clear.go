package notify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// allClear is the message about a condition that has ended. remaining are the problems that have not.
func allClear(r *health.Report, key string, c Condition, remaining []finding) Message {
	text := "resolved: " + describeEnd(r, key, c)
	if advice, ok := strings.CutPrefix(key, autopilotKey); ok && advice != "" {
		text = "no longer reported: " + advice
	}
	lines := []string{text}
	if len(remaining) > 0 {
		lines = append(lines, "Other problems remain. "+runLine(r.Local.Hostname, statusCommand))
	}
	what := "It"
	if code, _ := splitKey(key); code != "" {
		what = "The finding " + code
	}
	lines = append(lines, fmt.Sprintf("%s lasted from %s to %s. %s", what, formatTime(c.Since), formatTime(r.At), origin(r)))
	return compose("swarmdr "+r.Local.Hostname+": "+text, lines)
}

// splitKey returns empty strings for the keys of the schedules and the quorum.
func splitKey(key string) (code, subject string) {
	for _, prefix := range []string{critical, latent} {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			code, subject, _ = strings.Cut(rest, " ")
		}
	}
	return code, subject
}

func describeEnd(r *health.Report, key string, c Condition) string {
	code, subject := splitKey(key)
	advice, isAdvice := findAdvice(r, code, subject)
	problems := r.ProblemsToNotify()
	remaining := slices.IndexFunc(problems, func(f quorum.Finding) bool { return f.IsLatent && f.Code == code && f.Subject == subject })
	switch {
	case strings.HasPrefix(key, failing):
		return "the schedule " + strings.TrimPrefix(key, failing) + " succeeds"
	case strings.HasPrefix(key, missing):
		return "the schedule " + strings.TrimPrefix(key, missing) + " ran"
	case key == lostQuorum && r.Quorum.SingleManager:
		return "the only manager is running again"
	case key == lostQuorum:
		return "the quorum is back"
	case code == quorum.CodeUnreachable && len(c.Unreachable) > 0:
		return describeReturn(r, c.Unreachable)
	case remaining >= 0:
		return "no fault stops dockerd now, but one remains on " + problems[remaining].Headline()
	case code == quorum.CodeSingle && isAdvice, code == quorum.CodeNoMargin && r.Quorum.SingleManager:
		return "the swarm is set up to have only one manager"
	case isAdvice && code != quorum.CodeDynamic: // that advice is about another matter
		return "no action is required any more, although " + advice.Headline()
	case clearForManager[code] != "" && !isManager(r, subject) && !isAboutWorker(r, code, subject):
		return subject + " is no longer a manager"
	}
	text := clearForSwarm[code]
	if subject != "" {
		text = cmp.Or(clearForManager[code], clearForSubject[code], text)
	}
	if text == "" { // another release has saved the code
		return "the finding " + strings.TrimSpace(code+" "+subject) + " is no longer reported"
	}
	return strings.ReplaceAll(text, "%s", subject)
}

func describeReturn(r *health.Report, managers []string) string {
	var back, gone, parts []string
	for _, name := range managers {
		if isManager(r, name) {
			back = append(back, name)
		} else {
			gone = append(gone, name)
		}
	}
	if len(back) > 0 {
		parts = append(parts, words.List(back)+words.Plural(len(back), " is", " are")+" reachable again")
	}
	if len(gone) > 0 {
		parts = append(parts, words.List(gone)+words.Plural(len(gone), " is no longer a manager", " are no longer managers"))
	}
	return strings.Join(parts, ", and ")
}

// isManager accepts a node ID too, which names a manager until its host name is known.
func isManager(r *health.Report, name string) bool {
	return slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Hostname == name || m.NodeID == name })
}

func findAdvice(r *health.Report, code, subject string) (quorum.Finding, bool) {
	for _, f := range r.ProblemsToNotify() {
		if f.Code == code && f.Subject == subject && f.Status == quorum.StatusOK {
			return f, true
		}
	}
	return quorum.Finding{}, false
}
