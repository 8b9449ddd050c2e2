package volume_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
)

const leaked = `cannot open "postgres://app:SECRET@db"`

// failingCommands is a dockerd whose commands fail with an error.
type failingCommands struct {
	node.Engine
	err error
}

func (f failingCommands) Exec(context.Context, string, []string, io.Reader, io.Writer) error {
	return f.err
}

func TestCommandOutputReachesOnlyTheTerminal(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	w.Deploy("db", volumetest.DumpLabels(), volumetest.VolumeAt("db", "/db"))
	w.Write(w.Nodes["n1"].VolumeDir("db"), files{"rows": "1"})
	w.BackUp("")
	w.Nodes["n1"].Engine = failingCommands{w.Nodes["n1"], engine.ExitError{Code: 3, Output: leaked}}
	var shown string
	w.Host = host.New(w.Host.Config, host.Options{Notice: w.Progress, Terminal: func(text string) { shown += text }})

	s := w.Open()
	s.ShowsCommandOutput = true
	outcomes, err := volumebackup.RunIn(t.Context(), s, volumebackup.Options{Progress: w.Progress})
	w.WantError(err, "exited with code 3")
	if !strings.Contains(shown, leaked) {
		t.Errorf("the terminal shows %q", shown)
	}
	note := w.State.Policy.Runs.Failures["db"].Error
	if !strings.Contains(note, "run `swarmdr volume backup db` on a terminal") {
		t.Errorf("the note is %q", note)
	}

	_, err = w.Restore("db", volumerestore.Options{KeepOld: true})
	w.WantError(err, "exited with code 3")
	if got := engine.CommandOutput(err); got != leaked {
		t.Errorf("for the log of a drill, the output is %q", got)
	}
	if all := fmt.Sprint(outcomes[0].Error, note, w.Steps); strings.Contains(all, "SECRET") {
		t.Errorf("the output is in %s", all)
	}
}
