package cli

import (
	"cmp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// The line that a plan prints is copied into a shell.
func TestRepeatFlags(t *testing.T) {
	s := &terminal.Streams{}
	plan, run, back := newRecoverPlanCommand(s), newRecoverRunCommand(s), newRecoverRollbackCommand(s)
	err := plan.ParseFlags([]string{
		"-o", "json", "--fenced", "m1,m2", "--config", "/etc/it's here.yaml", "--manager", "m2=ssh://root@10.0.0.2", "--discard-tail",
		"--manager=m1=ssh://root@10.0.0.1", "--rewind-to", "17", "--unlock-key-command", "echo SWMKEY-1-secret",
	})
	require.NoError(t, err)
	const config, command = ` --config '/etc/it'\''s here.yaml'`, " --unlock-key-command COMMAND"
	want := " --fenced m1,m2" + config + " --manager m2=ssh://root@10.0.0.2 --manager m1=ssh://root@10.0.0.1 --discard-tail --rewind-to 17" + command
	if got := repeatFlags(plan, run); got != want {
		t.Errorf("run flags: %s", got)
	}
	if got := repeatFlags(plan, back); got != config+command {
		t.Errorf("rollback flags: %s", got)
	}
}

func TestPrintedCommandKeepsEveryFlag(t *testing.T) {
	find := func(path string) *cobra.Command {
		c, _, err := Command().Find(strings.Fields(path))
		require.NoError(t, err)
		return c
	}
	samples := map[string]string{"bool": "true", "int": "7", "duration": "7s", "stringSlice": "a,b"}
	for _, test := range []struct{ given, printed string }{
		{"recover plan", "recover run"},
		{given: "recover plan"},
		{given: "recover rollback"},
		{given: "recover retire"},
		{given: "recover undelete"},
		{given: "volume restore"},
		{given: "volume remove"},
		{given: "kit revoke"},
	} {
		c := find(test.given)
		next := find(cmp.Or(test.printed, test.given))
		c.Flags().VisitAll(func(f *pflag.Flag) {
			require.NoError(t, c.Flags().Set(f.Name, cmp.Or(samples[f.Value.Type()], "2020-03-04T05:06:07Z")))
		})
		require.NoError(t, next.ParseFlags(strings.Fields(repeatFlags(c, next))))
		c.Flags().VisitAll(func(f *pflag.Flag) {
			want := f.Value.String()
			switch f.Name {
			case "output", "confirm":
				want = f.DefValue
			case "unlock-key-command":
				want = "COMMAND"
			}
			if got := next.Flags().Lookup(f.Name); got == nil || got.Value.String() != want {
				t.Errorf("%s prints %s without --%s %s", test.given, next.CommandPath(), f.Name, want)
			}
		})
	}
}

func TestPinnedTimeDoesNotMove(t *testing.T) {
	var given, printed pointValue
	require.NoError(t, given.Set("90m"))
	given.pin()
	require.NoError(t, printed.Set(given.String()))
	if given.String() == "90m" || !printed.Time.Equal(given.Time) {
		t.Errorf("%v is printed as %s", given.Time, given.String())
	}
}
