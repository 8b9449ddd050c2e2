package cli

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func TestDrillSummaryEscapesText(t *testing.T) {
	const foreign = "\x1b[2J\nVERIFIED: forged"
	text := formatDrill(terminal.Screen{}, &drill.Report{Error: foreign, Caution: foreign, Store: foreign}, "")
	if strings.Contains(text, "\x1b") || strings.Contains(text, "\nVERIFIED") || strings.Count(text, "forged") != 3 {
		t.Errorf("the summary is %q", text)
	}
}
