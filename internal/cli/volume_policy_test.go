package cli

import (
	"strings"
	"testing"

	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func TestPolicyShowsReplacedFileRules(t *testing.T) {
	for setting, want := range map[string]string{
		"web:exclude=/thumbnails":       "--set 'web:exclude=/thumbnails,*.log'",
		"web:exclude=/thumbnails,*.log": "",
		"web:pause.max=3s":              "",
	} {
		p := workload.Policy{Volumes: workload.AllData, Exclude: []string{"files:*.log", "stack:test"}, Set: []string{setting}}
		got := describePolicy(terminal.Screen{}, volumebackup.PolicyResult{Policy: p})
		if !strings.Contains(got, want) || strings.Contains(got, "web:exclude replaces files:*.log") != (want != "") {
			t.Errorf("%s: want %q in\n%s", setting, want, got)
		}
	}
}
