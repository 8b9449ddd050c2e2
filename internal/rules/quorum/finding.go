package quorum

import (
	"fmt"
	"slices"
	"strings"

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
	Text    string `json:"text"`
	// Runbook is the name of the runbook that helps, without .md, or empty.
	Runbook string `json:"runbook,omitempty"`
	// MountBlocked means that the cause is a mount that does not answer.
	MountBlocked bool `json:"mount_blocked,omitempty"`
	// OldHost describes the host of a CodeHostReplaced, whose successor may have the same name.
	OldHost string `json:"old_host,omitempty"`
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
)

// WorstFirst sorts findings by their severity. What is unknown ranks between a warning and a critical finding.
func WorstFirst(all []Finding) []Finding {
	rank := func(f Finding) int {
		return slices.Index([]Status{StatusCritical, StatusUnknown, StatusWarning, StatusOK}, f.Status)
	}
	return append([]Finding{}, slices.SortedStableFunc(slices.Values(all), func(a, b Finding) int { return rank(a) - rank(b) })...)
}

// Problem returns the first sentence of the text, without the remedy that follows it.
func (f Finding) Problem() string {
	problem, _, _ := strings.Cut(f.Text, ". ")
	return problem
}

// Codes returns all codes of a Verdict.
func Codes() []string {
	return []string{
		CodeUnknown, CodeLost, CodeNoLeader, CodeNoMargin, CodeUnreachable, CodeUnchecked, CodeSingle, CodeEven,
		CodeTooMany, CodeLeader, CodeStaleNode, CodeStale, CodeZone, CodeZoneNow, CodeZoneless, CodeTasks, CodeEngines, CodeJoinUnsafe,
		CodeDynamic, CodeLocked, CodeHeld, CodeKeyWrong, CodeKeyUnknown, CodeNoEscrow, CodeDisk, CodeFsync, CodeCertificate, CodeRoot,
		CodeClock, CodeLag, CodeChurn, CodeGrowth, CodePort, CodeGossip, CodeOneWay, CodeCut, CodeAgent,
		CodeBackup, CodeNoBackup, CodeShipping, CodeDrill, CodeNoDrill, CodeWork, CodeRotation, CodeSchedule,
		CodeAutopilot, CodeSpare, CodeReplaced, CodeUnverified, CodeConflict, CodeBackwards, CodeOutdated,
		CodeNotSetUp, CodeDisabled, CodePage, CodeNoKit, CodeKitDiffers, CodeKitUntrusted, CodeKitOutdated, CodeKitIncomplete,
		CodeSwarmReplaced, CodeOnHost, CodeNotify, CodeNoDataBackup, CodeDataStale, CodeDataLabels, CodeDataUnscheduled, CodeDataSuspect, CodeDataDamaged,
	}
}

// isHeadline reports whether Verdict.Sentence already covers the finding.
func (f Finding) isHeadline() bool {
	return slices.Contains([]string{CodeUnknown, CodeLost, CodeNoLeader, CodeNoMargin}, f.Code)
}

// Findings is a list that is being built.
type Findings []Finding

// Add adds a finding with the runbook of its code, and makes its texts safe to print.
func (f *Findings) Add(status Status, code, subject, format string, args ...any) {
	f.AddFor(TraitsOf(code).Runbook, status, code, subject, format, args...)
}

// Last returns the finding that was just added.
func (f *Findings) Last() *Finding { return &(*f)[len(*f)-1] }

// AddFor is Add with another runbook.
func (f *Findings) AddFor(runbook string, status Status, code, subject, format string, args ...any) {
	*f = append(*f, Finding{
		Code: code, Status: status, Subject: sanitize.Text(subject),
		Text: sanitize.Text(fmt.Sprintf(format, args...)), Runbook: runbook,
	})
}
