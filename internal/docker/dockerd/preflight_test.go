package dockerd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

func TestCheckCommands(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"good": "#!/bin/sh -e\n", "windows": "#!/bin/sh\r\n", "orphan": "#!/no/sh\n"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700))
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "plain"), nil, 0o600))
	check := func(line string) error {
		argv := strings.Split(strings.ReplaceAll(line, "DIR", dir), "|")
		return Commands{StopArgv: []string{"true"}, StartArgv: argv}.Check(t.Context())
	}
	for line, want := range map[string]error{
		"DIR/good|start":                 nil,
		"DIR/good|restart|status|stat":   nil,
		"env|A=b|DIR/good":               nil,
		"sh|-c|touch DIR/ran && missing": nil,
		"sh|-c|exit 0":                   nil,
		"sh|-c|exec DIR/good start":      nil,
		"DIR/missing":                    errNotExecutable,
		"DIR/plain":                      errNotExecutable,
		"DIR/good start":                 errNotExecutable,
		"DIR/windows":                    errNoInterpreter,
		"DIR/orphan":                     errNoInterpreter,
		"DIR/good|strat":                 errMisspelled, //nolint:misspell // the typo under test
		"DIR/good|docker|sart":           errMisspelled,
		"env|DIR/good|startt":            errMisspelled,
		"sh|-c|sytemctl start docker":    errNotExecutable,
	} {
		if err := check(line); !errors.Is(err, want) || want != nil && !errors.Is(err, ErrBadCommand) {
			t.Errorf("%s: %v, want %v", line, err, want)
		}
	}
	if err := check("sh|-c|touch DIR/ran; echo 'start"); !errors.Is(err, ErrBadCommand) || !strings.Contains(err.Error(), "rror") {
		t.Errorf("got %v, want the shell's syntax error", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "ran")); err == nil {
		t.Error("the check has run a command")
	}
}

func TestStoppedEnginePassesCheckStop(t *testing.T) {
	client, err := engine.Connect("unix://"+filepath.Join(t.TempDir(), "docker.sock"), engine.Options{})
	require.NoError(t, err)
	o := &Outage{Client: client, Control: Commands{StopArgv: []string{"true"}, StartArgv: []string{"/no/such/program"}}}
	if err := o.Preflight(t.Context()); !errors.Is(err, ErrNoRestart) {
		t.Errorf("preflight: %v", err)
	}
	require.NoError(t, o.CheckStop(t.Context()))
}
