package cli

import (
	"bufio"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The end of the input, as after a hangup, is no confirmation.
func TestEnterContinuesARecovery(t *testing.T) {
	for keys, want := range map[string]bool{"\n": true, "Y\n": true, "yse\nyes\n": true, "no\n": false, "": false} {
		p := &prompter{s: &terminal.Streams{Err: io.Discard}, in: bufio.NewReader(strings.NewReader(keys))}
		if got := p.askToContinue(t.Context()); got != want {
			t.Errorf("%q gives %v", keys, got)
		}
	}
}

func TestEndingOfARunWithoutAJournal(t *testing.T) {
	dir := t.TempDir()
	recordEnding(&terminal.Streams{}, dir, "aaaaaaaaaa", hinted{errors.New("the disk is full"), "free some space"})
	var b strings.Builder
	printLatestRecovery(&b, terminal.Screen{}, dir, nil)
	if got := b.String(); !strings.Contains(got, "the disk is full") || !strings.Contains(got, "free some space") {
		t.Errorf("the ending is %q", got)
	}
	require.NoError(t, os.WriteFile(dir+"/recover.json", []byte(`{"undo": {"begun": "2999-01-01T00:00:00Z"}}`), 0o600))
	if readEnding(dir) != nil {
		t.Error("the ending is still shown after a rollback")
	}
}

func TestOnlyAFailedRunPrecedesTheVerdict(t *testing.T) {
	dir := t.TempDir()
	for result, isAbove := range map[error]bool{nil: false, recovery.ErrServicesDown: false, io.EOF: true} {
		recordEnding(&terminal.Streams{}, dir, "aaaaaaaaaa", result)
		if above, below := describeLatestRecovery(terminal.Screen{}, dir, nil); (above != "") != isAbove || (below == "") != isAbove {
			t.Errorf("%v: %q is above the verdict, and %q below", result, above, below)
		}
	}
}
