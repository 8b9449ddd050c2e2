package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestFlagsOfAResumedRun(t *testing.T) {
	t.Chdir("/")
	parse := func(line string) []string {
		o := &recoverOptions{}
		o.AddFlags(&cobra.Command{})
		require.NoError(t, o.command.ParseFlags(strings.Fields(line)))
		return o.givenArgs()
	}
	for _, test := range []struct{ first, again, want string }{
		{"--fenced m1,m2", "--fenced m2,m1 -o json", " --fenced m1 --fenced m2"},
		{"--kit kit.txt --no-setup", "", " --kit /kit.txt"},
		{"--worker a=x --worker b=y", "--worker b=z", " --worker a=x --worker b=z"},
		{"--unlock-key-file key", "--unlock-key-command SECRET", " --unlock-key-command COMMAND"},
		{"--fenced m1", "--fenced m1,m2", ""},
		{"--at 7", "--at 8", ""},
		{"--rebalance", "--rebalance=false", ""},
		{"", "--new-id m2", ""},
	} {
		merged, err := mergeArgs(parse(test.first), parse(test.again))
		if got := formatArgs(merged); got != test.want || errors.Is(err, recovery.ErrOptionsChanged) != (test.want == "") {
			t.Errorf("%q, then %q: got %q, %v", test.first, test.again, got, err)
		}
	}
}

func TestStoredFlagThatNoLongerExists(t *testing.T) {
	o := &recoverOptions{}
	o.AddFlags(&cobra.Command{})
	if err := o.restoreArgs([]string{"--prove-failover", "--rebalance"}); err != nil || !o.plan.Rebalance {
		t.Errorf("rebalance: %t, %v", o.plan.Rebalance, err)
	}
}
