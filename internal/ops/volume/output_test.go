package volume

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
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
	w.deploy("db", dumpLabels(), volumeAt("db", "/db"))
	w.write(w.nodes["n1"].VolumeDir("db"), files{"rows": "1"})
	w.backUp("")
	w.nodes["n1"].Engine = failingCommands{w.nodes["n1"], engine.ExitError{Code: 3, Output: leaked}}
	var shown string
	w.host = host.New(w.host.Config, host.Options{Notice: w.progress, Terminal: func(text string) { shown += text }})

	s := w.open()
	s.showsCommandOutput = true
	outcomes, err := s.backUp(t.Context(), BackupOptions{Progress: w.progress})
	w.wantError(err, "exited with code 3")
	if !strings.Contains(shown, leaked) {
		t.Errorf("the terminal shows %q", shown)
	}
	note := w.state.Policy.Runs.Failures["db"].Error
	if !strings.Contains(note, "run `swarmdr volume backup db` on a terminal") {
		t.Errorf("the note is %q", note)
	}

	_, err = w.restore("db", RestoreOptions{KeepOld: true})
	w.wantError(err, "exited with code 3")
	if got := engine.CommandOutput(err); got != leaked {
		t.Errorf("for the log of a drill, the output is %q", got)
	}
	if all := fmt.Sprint(outcomes[0].Error, note, w.steps); strings.Contains(all, "SECRET") {
		t.Errorf("the output is in %s", all)
	}
}

func TestEarlierFailureLosesItsOutput(t *testing.T) {
	stored := map[string]string{"runs": `{"failures":{"db":{"at":"2026-12-01T00:00:00Z","error":"dump in db.1: the command exited with code 1: cat: \"a\\n SECRET\""}}}`}
	if got := workload.ParsePolicy(stored, workload.Policy{}.Created).Runs.Failures["db"].Error; got != "dump in db.1: the command exited with code 1" {
		t.Errorf("the failure is read as %q", got)
	}
	edited, err := workload.EditPolicy(stored, func(*workload.Policy) error { return nil })
	if err != nil || strings.Contains(edited["runs"], "SECRET") || !strings.Contains(edited["runs"], "code 1") {
		t.Errorf("the next edit stores %q, %v", edited, err)
	}
}
