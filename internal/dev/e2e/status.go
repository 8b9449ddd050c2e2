package e2e

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/report/status"
)

// Status is the result of `swarmdr status -o json`. Only a test that follows the screen like an operator reads the text.
type Status struct {
	status.Summary
	Unfinished *struct{} `json:"unfinished_recovery"`
	Exit       int       `json:"-"`
}

// ReadStatus fails the test if status prints no JSON.
func (f *Fixture) ReadStatus(node string) Status {
	f.Helper()
	out, stderr, code := f.Try(node, "status", "-o", "json")
	if out == "" {
		f.Fatalf("status on %s: exit %d\n%s", node, code, stderr)
	}
	s := Status{Exit: code}
	f.Decode(out, &s)
	return s
}

// AwaitStatusOf repeats status until it prints JSON that satisfies ok.
func (f *Fixture) AwaitStatusOf(node, what string, ok func(Status) bool) {
	f.Helper()
	var last Status
	defer func() {
		if f.Failed() {
			f.Logf("the last status on %s has exit code %d, and these findings:\n%s", node, last.Exit, last.Findings())
		}
	}()
	f.WaitFor("status on "+node+" shows "+what, func() bool {
		out, _, code := f.Try(node, "status", "-o", "json")
		if out == "" {
			return false
		}
		last = Status{Exit: code}
		f.Decode(out, &last)
		return ok(last)
	})
}

// Findings returns the text of each finding on a line.
func (s Status) Findings() (text string) {
	for _, f := range s.Problems {
		text += f.Text + "\n"
	}
	return text
}

// Reports returns true if a finding or the sentence about the quorum contains the words.
func (s Status) Reports(words string) bool {
	return strings.Contains(s.Findings()+s.Quorum.Sentence, words)
}

// IsGreen reports whether there is no warning, and no service waits for a backup.
func (s Status) IsGreen() bool { return s.Exit == 0 && len(s.Queued()) == 0 }

// HasPassedDrill reports whether the last drill of a service has passed.
func (s Status) HasPassedDrill(service string) bool {
	return slices.ContainsFunc(s.ServiceDrills(), func(d health.ServiceDrill) bool { return d.Service == service && d.Result == health.Passed })
}

// ManagersWithBackup counts the current managers that have a snapshot.
func (s Status) ManagersWithBackup() (n int) {
	for _, m := range s.Quorum.Managers {
		if slices.ContainsFunc(s.Snapshots, func(one health.Snapshot) bool { return one.NodeID == m.NodeID }) {
			n++
		}
	}
	return n
}
