package notify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// finding is a problem in a report.
type finding struct {
	// Finding has no Status for the schedules and the autopilot. Otherwise that precedes the text in a message.
	quorum.Finding
	key  string
	kind Kind
	// swarm means that all agents see it, and only one of them reports it.
	swarm   bool
	text    string
	aspects []string
	// heals means that the agent is about to try again.
	heals bool
	// isSilenced means that another finding is its cause. isUrgentCause means that it silences more than a warning, and
	// isOverdueCause that one of its consequences has waited long enough.
	isSilenced, isUrgentCause, isOverdueCause bool
	// missedSlots is set for a missed schedule.
	missedSlots int
}

// Prefixes of keys; a name follows.
const (
	failing    = "failing "
	missing    = "missed "
	critical   = "critical "
	latent     = "latent " // a fault that has not stopped its node yet, and must not hide one that has
	bad        = "bad "
	lostQuorum = "quorum"
)

// findings returns the warnings and the critical findings of a report. The schedules and the autopilot have messages
// of their own.
func findings(r *health.Report) []finding {
	if r.Replaced != nil || r.IsLockedAfterDemotion() {
		own := findingOf(r.Problems()[0])
		if r.Replaced != nil {
			own.kind = Quorum
		}
		own.swarm = false
		return []finding{own}
	}
	all := autopilotFindings(r)
	for _, s := range r.Schedules {
		all = append(all, scheduleFindings(r, s)...)
	}
	if isQuorumCritical(r) {
		lost := quorum.Finding{Code: quorum.CodeLost, Status: quorum.StatusCritical, Runbook: quorumRunbook(r)}
		all = append(all, finding{Finding: lost, key: lostQuorum, kind: Quorum, swarm: true, text: describeOutage(r)})
	}
	for _, f := range r.ProblemsToNotify() {
		if down := managersWith(r, "unreachable"); f.Code == quorum.CodeUnreachable && len(down) > 0 {
			f = f.WithProblem(words.Plural(len(down), "manager ", "managers ") + describeUnreachable(down))
		}
		one := findingOf(f)
		one.heals = r.Data != nil && slices.Contains(r.Data.Healing, f.Subject) && health.IsHealedByBackup(f.Code)
		switch {
		case f.Status == quorum.StatusOK, quorum.IsOutage(f.Code), f.Code == quorum.CodeSchedule, f.Code == quorum.CodeAutopilot:
			continue
		case f.Code == quorum.CodeReplaced && slices.ContainsFunc(all, one.hasKeyOf):
			continue
		case f.Status == quorum.StatusCritical, f.Code == quorum.CodeSnapshotBad, f.Code == quorum.CodeCause, f.Code == quorum.CodeHostReplaced:
			one.kind = Quorum
		case f.Code == quorum.CodeDataFailed:
			one.kind = Failure
		case quorum.TraitsOf(f.Code).IsUrgent:
			one.kind = Missed
		case f.Code == quorum.CodeStore || f.Code == quorum.CodeSpooled: // each manager has its own
			one.swarm = false
		case f.Code == quorum.CodeDataNode && f.Subject == "": // the other managers may be able to list the services
			one.swarm = false
		}
		all = append(all, one)
	}
	return all
}

func findingOf(f quorum.Finding) finding {
	prefix := critical
	if f.IsLatent {
		prefix = latent
	}
	return finding{Finding: f, key: prefix + f.Code + " " + f.Subject, kind: Warning, swarm: true, text: alarmText(f), aspects: f.Aspects()}
}

func (f finding) hasKeyOf(other finding) bool { return f.key == other.key }

// mergeByKey joins the findings with one key, such as the faults of one host. It leaves out those that have a cause, unless all do.
func mergeByKey(all []finding) (merged []finding) {
	index := map[string]int{}
	for _, f := range all {
		i, isListed := index[f.key]
		switch {
		case !isListed:
			index[f.key] = len(merged)
			merged = append(merged, f)
		case f.isSilenced:
		case merged[i].isSilenced:
			merged[i] = f
		case !containsAll(merged[i].aspects, f.aspects):
			merged[i].text += "\n" + f.text
			merged[i].aspects = slices.Concat(merged[i].aspects, f.aspects)
		}
	}
	return merged
}

func containsAll(all, some []string) bool {
	return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
}

func quorumRunbook(r *health.Report) string {
	if r.Quorum.SingleManager {
		return "only-server"
	}
	if hasInvalidCertificate(r, r.Local.Hostname) { // an unlock would fail
		return "certificates-expired"
	}
	return cmp.Or(quorum.Verdict{Findings: r.Quorum.Findings}.Runbook(), "quorum-lost")
}

// isQuorumCritical reports whether the quorum itself is critical. The report's status
// can stay critical for other reasons, such as too many elections in the last hour.
func isQuorumCritical(r *health.Report) bool {
	return slices.ContainsFunc(r.Quorum.Findings, func(f quorum.Finding) bool {
		return f.Status == quorum.StatusCritical && quorum.IsOutage(f.Code)
	})
}

func scheduleFindings(r *health.Report, s health.Schedule) []finding {
	var all []finding
	if s.Failures > 0 {
		job := quorum.Job{Command: s.Command, Exit: cmp.Or(s.Last, &health.Run{}).Exit}
		all = append(all, finding{
			Finding: quorum.Finding{Code: quorum.CodeSchedule, Runbook: s.Runbook(), Job: job},
			key:     failing + s.Name, kind: Failure, text: failure(s), aspects: []string{fmt.Sprint("exit code ", job.Exit)},
			heals: mayBeAccounted(r, s) || (!s.Retry.IsZero() && s.Failures <= health.QuietRetries),
		})
	}
	if s.Missed > 0 && s.Failures == 0 {
		text := fmt.Sprintf("the schedule %s was missed: %s without a run, last success %s", s.Name, words.Count(s.Missed, "slot", "slots"), formatTime(s.LastSuccess))
		all = append(all, finding{Finding: quorum.Finding{Runbook: s.Runbook()}, key: missing + s.Name, kind: Missed, text: text, missedSlots: s.Missed})
	}
	return all
}

// mayBeAccounted reports whether the findings about single services may yet take the place of a failed schedule.
func mayBeAccounted(r *health.Report, s health.Schedule) bool {
	if s.Last == nil || r.Data == nil || !strings.HasPrefix(s.Command, "volume backup") {
		return false
	}
	return r.Data.Accounted.After(s.Last.Begin) || (s.Failures == 1 && r.Data.At.Before(s.Last.Begin.Add(s.Last.Took)))
}

func failure(s health.Schedule) string {
	text := fmt.Sprintf("the schedule %s fails: %s in a row, last success %s", s.Name, words.Count(s.Failures, "run", "runs"), formatTime(s.LastSuccess))
	if s.Last != nil && s.Last.Error != "" {
		problem, steps := remedy.FromRecord(s.Last.Error)
		text += fmt.Sprintf("\nswarmdr %s: exit code %d: %s", s.Command, s.Last.Exit, remedy.Verbatim(problem).And(steps.WithoutCommands()))
	}
	return text
}
