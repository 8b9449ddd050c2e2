package cli

import (
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func formatDrill(screen terminal.Screen, r *drill.Report, remedy string) string {
	style := terminal.Bad
	if r.OK {
		style = terminal.Good
	}
	s := r.Summary(remedy)
	return screen.Field("", 0, style, s.Verdict) + formatDrillRows(screen, s.Problems) + "\n" + formatDrillRows(screen, s.Facts)
}

// formatDrillRows does not repeat a label.
func formatDrillRows(screen terminal.Screen, rows []drill.Row) (text string) {
	styles := map[string]terminal.Style{"critical": terminal.Bad, "warning": terminal.Warning}
	for i, row := range rows {
		label := row.Label
		if i > 0 && label == rows[i-1].Label {
			label = ""
		}
		if row.Label == "To do" {
			text += screen.Advice(label, terminal.LabelWidth, terminal.Plain, row.Text)
		} else {
			text += screen.Field(label, terminal.LabelWidth, styles[row.Label], row.Text)
		}
	}
	return text
}
