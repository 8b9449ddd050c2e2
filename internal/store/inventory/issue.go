package inventory

import (
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// Issue is something that is wrong with the backups of a service. A verdict has the state of the worst issue, a finding is
// one issue, and a column has the first word.
type Issue struct {
	Kind IssueKind
	// Reason is a clause for the verdict, such as "its data has no backup".
	Reason string
	// Text, Detail and Remedy are the Problem, the Detail and the Remedy of its finding. Without Text or Summary, it has none.
	Text, Detail string
	Remedy       remedy.Remedy
	// Summary, if set, replaces Text in one finding for all services with that summary. Its %s stands for them.
	Summary string
	// IsAdvice means that its finding is no warning.
	IsAdvice bool
}

// IssueKind classifies an Issue. The zero value stands for none.
type IssueKind int

// The kinds of the issues of a Coverage.
const (
	InvalidSettings IssueKind = iota + 1
	DoubtfulSettings
	LostSettings
	UncoveredData
	ExcludedData
	UnreadStore
	Moved
	Suspect
	FailingBefore
	FailingSince
	NewNode
	Overdue
	Omitted
	Missing
	NoDataBackup
	Damaged
	DamagedCopy
	EarlierDamage
	LiveCopy
	DumpWithoutTask
	UnverifiedDump
)

// The kinds of the issues that only a verdict has, because they depend on what the nodes report. Their Need has the state.
const (
	NoImageBackup IssueKind = UnverifiedDump + 1 + iota
	MissingImage
	AnonymousVolume
)

type traits struct {
	// state is for the verdict.
	state string
	// code is for the finding.
	code string
	// word stands in a column, beside the age of the backup unless hidesAge is set.
	word     string
	hidesAge bool
	// isTestable means that the backup has all the data, so that a drill can test it.
	isTestable bool
}

var kinds = map[IssueKind]traits{
	InvalidSettings:  {state: Unprotected, code: quorum.CodeDataLabels, word: "wrong labels", hidesAge: true},
	DoubtfulSettings: {state: NotKnown, code: quorum.CodeDataLabels, word: "wrong labels", hidesAge: true, isTestable: true},
	LostSettings:     {state: Protected, code: quorum.CodeDataLabels, isTestable: true},
	UncoveredData:    {state: Unprotected, code: quorum.CodeUnprotected},
	ExcludedData:     {state: Excluded},
	UnreadStore:      {state: NotKnown, word: "unknown", hidesAge: true},
	Moved:            {state: Unprotected, code: quorum.CodeDataSuspect, word: "moved"},
	Suspect:          {state: Unprotected, code: quorum.CodeDataSuspect, word: "suspect"},
	FailingBefore:    {state: Protected, code: quorum.CodeDataSuspect, word: "tasks-failed", isTestable: true},
	FailingSince:     {state: Protected, code: quorum.CodeDataSuspect, isTestable: true},
	NewNode:          {state: NotKnown, code: quorum.CodeNoDataBackup, word: "unverified", isTestable: true},
	Overdue:          {state: Unprotected, code: quorum.CodeDataStale, isTestable: true},
	Omitted:          {state: Unprotected, code: quorum.CodeNoDataBackup, word: "incomplete"},
	Missing:          {state: Unprotected, code: quorum.CodeNoDataBackup, word: "incomplete"},
	NoDataBackup:     {state: Unprotected, code: quorum.CodeNoDataBackup},
	Damaged:          {state: Unprotected, code: quorum.CodeDataDamaged, word: "damaged", isTestable: true},
	DamagedCopy:      {state: Protected, code: quorum.CodeDataDamaged, word: "damaged", isTestable: true},
	EarlierDamage:    {state: Protected, code: quorum.CodeDataDamaged, isTestable: true},
	LiveCopy:         {state: Unprotected, code: quorum.CodeLiveDatabase, word: "unsafe", isTestable: true},
	DumpWithoutTask:  {state: NotKnown, code: quorum.CodeNoDataBackup, isTestable: true},
	UnverifiedDump:   {state: NotKnown, code: quorum.CodeNoDataBackup, word: "unverified", isTestable: true},

	NoImageBackup:   {code: quorum.CodeNoImageBackup},
	MissingImage:    {code: quorum.CodeImageMissing},
	AnonymousVolume: {code: quorum.CodeAnonymous},
}

// Code returns the code of its findings.
func (k IssueKind) Code() string { return kinds[k].code }

// Word returns what a column shows, or "".
func (k IssueKind) Word() string { return kinds[k].word }

// Findings returns none if the issue has no Text.
func (i Issue) Findings(service string) (all quorum.Findings) {
	status := quorum.StatusWarning
	if i.IsAdvice {
		status = quorum.StatusOK
	}
	if i.Text != "" {
		all.Add(status, i.Kind.Code(), service, "%s", i.Text).Explain(i.Detail).Fix(i.Remedy)
	}
	return all
}
