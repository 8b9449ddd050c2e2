package status

import (
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// CausesText returns each cause with its evidence and fixes, separated by empty lines. Commands
// begin with "$ " and are never wrapped, so that they can be copied.
func CausesText(screen terminal.Screen, causes []cause.Cause) string {
	var blocks []string
	label := "Cause"
	for _, c := range causes {
		block := screen.Field(label, terminal.LabelWidth, styleOf(c.Status), c.Text)
		label = "Evidence"
		for _, text := range c.Evidence {
			block += screen.Field(label, terminal.LabelWidth, terminal.Plain, text)
			label = ""
		}
		label = "Fix"
		for _, fix := range c.Fixes {
			block += screen.Advice(label, terminal.LabelWidth, terminal.Plain, fix.Text)
			for _, command := range fix.Commands {
				block += terminal.Screen{}.Field("", terminal.LabelWidth, terminal.Plain, "$ "+command)
			}
			label = "Or"
		}
		blocks = append(blocks, block+screen.Field("Runbook", terminal.LabelWidth, terminal.Plain, "swarmdr runbook "+c.Runbook))
		label = "Also"
	}
	return strings.Join(blocks, "\n")
}
