package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Finding is one problem or piece of advice.
type Finding struct {
	// Code is a stable word in lower case with dashes, such as even-voters.
	Code string `json:"code"`
	// Status is the severity. StatusOK marks advice.
	Status Status `json:"status"`
	// Subject is the host name of the affected manager, the name of a service, or empty. Text names it too.
	Subject string `json:"subject,omitempty"`
	// Text is Problem, Detail and Remedy together.
	Text string `json:"text"`
	// Problem is one sentence, and Detail has any further ones. Neither has a final period.
	Problem string `json:"problem,omitempty"`
	Detail  string `json:"detail,omitempty"`
	// Brief, if set, is Problem without the facts that a screen shows elsewhere.
	Brief  string        `json:"brief,omitempty"`
	Remedy remedy.Remedy `json:"remedy,omitempty"`
	// Runbook is the name of the runbook that helps, without .md, or empty.
	Runbook string `json:"runbook,omitempty"`
	// MountBlocked means that the cause is a mount that does not answer.
	MountBlocked bool `json:"mount_blocked,omitempty"`
	// OldHost describes the host of a CodeHostReplaced, whose successor may have the same name.
	OldHost string `json:"old_host,omitempty"`
	// Cause tells apart the problems that one subject can have under one code and runbook. Unlike the text, it has no ages or sizes.
	Cause string `json:"cause,omitempty"`
	// IsLatent means that the fault of a CodeCause has not stopped that node yet.
	IsLatent bool `json:"latent,omitempty"`
	// Affects names the hosts, services or stores that the problem concerns beside its subject.
	Affects []string `json:"affects,omitempty"`
	// Job is the command of a schedule that fails on this manager, and its exit code.
	Job Job `json:"-"`
}

// Job is a failed run of a schedule.
type Job struct {
	Command string
	Exit    int
}

// Aspects are what an operator must have been told about a finding. One that gets another cause, or gets worse, has a new aspect.
// The texts are none, because the ages and sizes in them change.
func (f Finding) Aspects() []string {
	return append([]string{"cause " + cmp.Or(f.Cause, f.Runbook)}, f.Affects...)
}

// The codes are stable: metrics, alerts and scripts depend on them.
const (
	CodeUnknown       = "quorum-unknown"
	CodeLost          = "quorum-lost"
	CodeNoLeader      = "no-leader"
	CodeNoMargin      = "no-margin"
	CodeUnreachable   = "unreachable"
	CodeUnchecked     = "unasked"
	CodeSingle        = "single-manager"
	CodeEven          = "even-voters"
	CodeTooMany       = "too-many-voters"
	CodeLeader        = "leader-unknown"
	CodeStaleNode     = "ghost"
	CodeStale         = "stale-voter"
	CodeZone          = "zone-majority"
	CodeZoneNow       = "zone-margin"
	CodeZoneless      = "zone-missing"
	CodeTasks         = "manager-tasks"
	CodeEngines       = "engine-skew"
	CodeVersions      = "version-differs"
	CodeJoinUnsafe    = "join-unsafe"
	CodeDynamic       = "dynamic-address"
	CodeLocked        = "locked"
	CodeHeld          = "held"
	CodeKeyWrong      = "unlock-key-wrong"
	CodeKeyUnknown    = "unlock-key-unproven"
	CodeNoEscrow      = "no-escrow"
	CodeDisk          = "disk-low"
	CodeFsync         = "fsync-slow"
	CodeCertificate   = "certificate-ends"
	CodeRoot          = "root-ends"
	CodeClock         = "clock-skew"
	CodeLag           = "log-lag"
	CodeChurn         = "term-churn"
	CodeGrowth        = "log-growth"
	CodePort          = "port-closed"
	CodeGossip        = "gossip-split"
	CodeOneWay        = "one-way"
	CodeCut           = "link-cut"
	CodeAgent         = "agent-silent"
	CodeBackup        = "backup-stale"
	CodeNoBackup      = "no-backup"
	CodeShipping      = "shipping-late"
	CodeUnverified    = "shipping-unverified"
	CodeConflict      = "timeline-conflict"
	CodeBackwards     = "log-backwards"
	CodeOutdated      = "snapshot-outdated"
	CodeDrill         = "drill-stale"
	CodeNoDrill       = "no-drill"
	CodeWork          = "work"
	CodeRotation      = "ca-rotation"
	CodeSchedule      = "schedule-fails"
	CodeAutopilot     = "autopilot-advice"
	CodeSpare         = "spare-unfit"
	CodeReplaced      = "replaced"
	CodeNotSetUp      = "not-set-up"
	CodeDisabled      = "agent-disabled"
	CodePage          = "page-unavailable"
	CodeNoKit         = "no-kit"
	CodeKitDiffers    = "kit-differs"
	CodeKitUntrusted  = "kit-untrusted"
	CodeKitOutdated   = "kit-outdated"
	CodeKitIncomplete = "kit-incomplete"
	CodeSwarmReplaced = "swarm-replaced"
	CodeOnHost        = "backups-on-host"
	CodeNotify        = "notify-fails"

	CodeNoDataBackup    = "no-data-backup"
	CodeDataStale       = "data-backup-stale"
	CodeDataLabels      = "data-backup-labels"
	CodeDataUnscheduled = "data-backup-unscheduled"
	CodeDataSuspect     = "data-backup-suspect"
	CodeDataDamaged     = "data-backup-damaged"
)

// The codes of the findings that are not part of a Verdict, and so do not change its status.
const (
	CodeCause         = "engine-fault"
	CodeHostReplaced  = "host-replaced"
	CodeUnfinished    = "recovery-unfinished"
	CodeKeyOnWorker   = "unlock-key-on-worker"
	CodeAgentDown     = "agent-down"
	CodeUnloaded      = "config-not-loaded"
	CodeStore         = "store-error"
	CodeSpooled       = "spooled"
	CodeSnapshotBad   = "snapshot-bad"
	CodeDrillFailed   = "drill-failed"
	CodeKitRecipients = "kit-recipients"
	CodeSigner        = "signer-unlisted"
	CodeServiceHeld   = "service-held"
	CodeServiceDown   = "service-down"
	CodeDataNode      = "data-node-unreachable"
	CodeStoreGap      = "store-lacks-data"
	CodeRestic        = "restic-unusable"
	CodeDataFailed    = "data-backup-failed"
	CodeUnprotected   = "data-unprotected"
	CodeLiveDatabase  = "live-database"
	CodeAnonymous     = "anonymous-volume"
	CodeImageMissing  = "image-missing"
	CodeNoImageBackup = "no-image-backup"
	CodeOutside       = "outside-container"
	CodeDataUnused    = "data-backup-unused"
	CodeRetention     = "retention-differs"
)

// WorstFirst sorts findings by their severity. What is unknown ranks between a warning and a critical finding.
func WorstFirst(all []Finding) []Finding {
	rank := func(f Finding) int {
		return slices.Index([]Status{StatusCritical, StatusUnknown, StatusWarning, StatusOK}, f.Status)
	}
	return append([]Finding{}, slices.SortedStableFunc(slices.Values(all), func(a, b Finding) int { return rank(a) - rank(b) })...)
}

// Headline returns the problem in one sentence, or else the whole text.
func (f Finding) Headline() string { return cmp.Or(f.Problem, f.Text) }

// Description returns all but the remedy.
func (f Finding) Description() string { return joinSentences(f.Headline(), f.Detail) }

// Is reports whether both are the same finding.
func (f Finding) Is(other Finding) bool {
	return f.Code == other.Code && f.Subject == other.Subject && f.Status == other.Status && f.Text == other.Text
}

// WithProblem returns a finding that has only this problem, without detail and remedy.
func (f Finding) WithProblem(text string) Finding {
	f.Text, f.Problem = text, text
	f.Detail, f.Brief, f.Remedy = "", "", nil
	return f
}

// Because continues the problem with an error, unless that is empty. The advice in the error begins the remedy.
func (f *Finding) Because(errorText string) *Finding {
	problem, steps := remedy.FromRecord(sanitize.Text(errorText))
	if problem != "" {
		f.Problem += ": " + problem
	}
	return f.Fix(steps)
}

// Explain adds sentences to the detail, unless text is empty.
func (f *Finding) Explain(text string) *Finding {
	f.Detail = joinSentences(f.Detail, sanitize.Text(strings.TrimSuffix(text, ".")))
	return f.Fix(nil)
}

// Fix adds steps to the remedy.
func (f *Finding) Fix(steps remedy.Remedy) *Finding {
	f.Remedy = f.Remedy.And(steps.MapWords(sanitize.Text))
	f.Text = joinSentences(f.Description(), f.Remedy.String())
	return f
}

func joinSentences(first, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + ". " + second
}

// Codes returns all codes of a Verdict.
func Codes() []string {
	return []string{
		CodeUnknown, CodeLost, CodeNoLeader, CodeNoMargin, CodeUnreachable, CodeUnchecked, CodeSingle, CodeEven,
		CodeTooMany, CodeLeader, CodeStaleNode, CodeStale, CodeZone, CodeZoneNow, CodeZoneless, CodeTasks, CodeEngines, CodeVersions, CodeJoinUnsafe,
		CodeDynamic, CodeLocked, CodeHeld, CodeKeyWrong, CodeKeyUnknown, CodeNoEscrow, CodeDisk, CodeFsync, CodeCertificate, CodeRoot,
		CodeClock, CodeLag, CodeChurn, CodeGrowth, CodePort, CodeGossip, CodeOneWay, CodeCut, CodeAgent,
		CodeBackup, CodeNoBackup, CodeShipping, CodeDrill, CodeNoDrill, CodeWork, CodeRotation, CodeSchedule,
		CodeAutopilot, CodeSpare, CodeReplaced, CodeUnverified, CodeConflict, CodeBackwards, CodeOutdated,
		CodeNotSetUp, CodeDisabled, CodePage, CodeNoKit, CodeKitDiffers, CodeKitUntrusted, CodeKitOutdated, CodeKitIncomplete,
		CodeSwarmReplaced, CodeOnHost, CodeNotify, CodeNoDataBackup, CodeDataStale, CodeDataLabels, CodeDataUnscheduled, CodeDataSuspect, CodeDataDamaged,
	}
}

// IsMargin reports whether Verdict.Sentence is the text of the finding.
func (f Finding) IsMargin() bool {
	return slices.Contains([]string{CodeUnknown, CodeLost, CodeNoLeader, CodeNoMargin}, f.Code)
}

// Findings is a list that is being built.
type Findings []Finding

// Add adds a finding with the runbook of its code, and makes its texts safe to print. The format is for its problem.
// The result is valid until the next call.
func (f *Findings) Add(status Status, code, subject, format string, args ...any) *Finding {
	return f.AddFor(TraitsOf(code).Runbook, status, code, subject, format, args...)
}

// AddFor is Add with another runbook.
func (f *Findings) AddFor(runbook string, status Status, code, subject, format string, args ...any) *Finding {
	one := Finding{Code: code, Status: status, Subject: sanitize.Text(subject), Runbook: runbook}
	*f = append(*f, one.WithProblem(sanitize.Text(fmt.Sprintf(format, args...))))
	return &(*f)[len(*f)-1]
}

// AddOnce adds a finding, unless its subject has one with that code.
func (f *Findings) AddOnce(all ...Finding) {
	for _, one := range all {
		if !f.Has(one.Code, one.Subject) {
			*f = append(*f, one)
		}
	}
}

// Has reports whether a subject has a finding with this code.
func (f Findings) Has(code, subject string) bool {
	return slices.ContainsFunc(f, func(one Finding) bool { return one.Code == code && one.Subject == subject })
}

// Sanitized makes a finding of another host safe to print.
func (f Finding) Sanitized() Finding {
	for _, text := range []*string{&f.Code, &f.Subject, &f.Text, &f.Problem, &f.Detail, &f.Brief, &f.Runbook, &f.Cause} {
		*text = sanitize.Text(*text)
	}
	f.Remedy = f.Remedy.MapWords(sanitize.Text)
	return f
}
