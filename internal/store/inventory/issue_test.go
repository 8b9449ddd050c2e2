package inventory

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// TestIssues has the verdict, the findings and the column for each condition of a backup that is an hour old.
func TestIssues(t *testing.T) {
	missing := []workload.Data{pg}
	for name, c := range map[string]struct {
		change              func(*Coverage)
		state, word, text   string
		isTestable, isTimed bool
	}{
		"good":    {change: func(*Coverage) {}, state: Protected, word: "(live)", isTestable: true},
		"overdue": {change: func(*Coverage) {}, isTimed: true, state: Protected, word: "(live)", isTestable: true, text: "data-backup-stale: the newest data backup of service db on w1 is 60 minutes old"},
		"unused":  {change: func(c *Coverage) { c.Unchanged = true }, isTimed: true, state: Protected, word: "(live)", isTestable: true},
		"new":     {change: func(c *Coverage) { c.At, c.Missing = time.Time{}, missing }, state: Unprotected, word: "none yet", text: "no-data-backup: service db has no backup of volume pg on w1"},
		"stopped": {change: func(c *Coverage) { c.Hostname, c.Missing = "", missing }, state: Unprotected, word: "(incomplete)", text: "no-data-backup: service db has no task"},
		"omitted": {change: func(c *Coverage) { c.Omitted = []volumes.Omission{{Data: pg}} }, state: Unprotected, word: "(incomplete)", text: "no-data-backup: the newest data backup of service db on w1 is incomplete"},
		"typo": {
			change: func(c *Coverage) { c.At, c.Missing, c.Problem = time.Time{}, missing, "why" },
			state:  Unprotected, word: "wrong labels", text: "data-backup-labels: the backup labels of service db are wrong: why",
		},
		"dropped":   {change: func(c *Coverage) { c.Dropped = true }, state: Protected, word: "(live)", isTestable: true, text: "data-backup-labels: service db has lost its backup labels"},
		"suspect":   {change: func(c *Coverage) { c.Suspect = []string{"why"} }, state: Unprotected, word: "(suspect)", text: "restore the last good backup: RESTORE, and then `swarmdr volume backup db`"},
		"moved":     {change: func(c *Coverage) { c.MovedFrom, c.Missing = "w2", missing }, state: Unprotected, word: "(moved)", text: "data-backup-suspect: service db has moved from w2 to w1"},
		"new node":  {change: func(c *Coverage) { c.Unverified = true }, state: NotKnown, word: "(unverified)", isTestable: true, text: "no-data-backup: service db may have no data"},
		"no store":  {change: func(c *Coverage) { c.At, c.Missing, c.Unknown = time.Time{}, missing, true }, state: NotKnown, word: "unknown"},
		"one copy":  {change: func(c *Coverage) { c.NewestDamaged = true }, state: Protected, word: "(damaged)", isTestable: true, text: "data-backup-damaged: the newest"},
		"each copy": {change: func(c *Coverage) { c.NewestDamaged, c.NoIntactCopy = true, true }, state: Unprotected, word: "(damaged)", isTestable: true, text: "data-backup-damaged: the newest"},
		"healed":    {change: func(c *Coverage) { c.DamagedIn = "s3://b" }, state: Protected, word: "(live)", isTestable: true, text: "`swarmdr volume remove --damaged`"},
		"excluded and moved": {
			change: func(c *Coverage) { c.Requested, c.Exclusion, c.MovedFrom, c.Excluded = false, "why", "w2", missing },
			state:  Excluded, word: "excluded", text: "has moved from w2",
		},
	} {
		f := newFixture()
		x := f.inventory()
		coverage := Coverage{Service: "db", Hostname: "w1", Requested: true, At: hour(1), Method: workload.Live}
		coverage.Remedies.Restore = remedy.Say("RESTORE")
		c.change(&coverage)
		if n := x.dataNeed(x.Service("db"), f.backup, coverage); n.State != c.state || n.Usable != c.isTestable {
			t.Errorf("%s: got the state %s, and testable: %t", name, n.State, n.Usable)
		}
		wantText(t, "column for "+name, coverage.Describe(hour(2)), c.word)

		var due Due
		if c.isTimed {
			due = Due{hour(2), time.Minute}
		}
		var texts []string
		for _, found := range coverage.Findings(due) {
			texts = append(texts, found.Code+": "+found.Text)
		}
		if wantText(t, "finding for "+name, strings.Join(texts, "\n"), c.text); len(texts) > 1 {
			t.Errorf("%s: got the findings %q", name, texts)
		}
	}
}
