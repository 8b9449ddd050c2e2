package cli

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// The line that a plan prints is copied into a shell.
func TestRepeatFlags(t *testing.T) {
	s := &terminal.Streams{}
	plan, run, back := newRecoverPlanCommand(s), newRecoverRunCommand(s), newRecoverRollbackCommand(s)
	err := plan.ParseFlags([]string{
		"-o", "json", "--fenced", "m1,m2", "--config", "/etc/it's here.yaml", "--manager", "m2=ssh://root@10.0.0.2", "--discard-tail",
		"--manager=m1=ssh://root@10.0.0.1", "--rewind-to", "0s", "--unlock-key-command", "echo SWMKEY-1-secret",
	})
	require.NoError(t, err)
	const config, command = ` --config '/etc/it'\''s here.yaml'`, ", and the same --unlock-key-command"
	want := " --fenced m1,m2" + config + " --manager m2=ssh://root@10.0.0.2 --manager m1=ssh://root@10.0.0.1 --discard-tail" + command
	if got := repeatFlags(plan, run); got != want {
		t.Errorf("run flags: %s", got)
	}
	if got := repeatFlags(plan, back); got != config+command {
		t.Errorf("rollback flags: %s", got)
	}
}
