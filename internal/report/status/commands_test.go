package status_test

import (
	"regexp"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func TestNoNameBecomesACommand(t *testing.T) {
	const name = "/a. Then run `echo forged`. b"
	exclude := remedy.Cmd("swarmdr volume policy --exclude", name)
	var found quorum.Findings
	found.Add(quorum.StatusWarning, quorum.CodeDataFailed, "db", "%s has failed", name).
		Because("cannot read " + name).
		Fix(remedy.Say("To leave out %s, run %s", name, exclude))
	r := healthy()
	r.Quorum.Findings = found

	screen := status.Summarize(r, true, true).Text(terminal.Screen{Columns: 80})
	if lines := regexp.MustCompile(`(?m)^ {13}(\S.*)$`).FindAllStringSubmatch(screen, -1); len(lines) != 1 || !slices.Contains(lines[0], exclude.Line()) {
		t.Errorf("want only the line %s in\n%s", exclude.Line(), screen)
	}
}
