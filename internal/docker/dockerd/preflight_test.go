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
	for line, want := range map[string]string{
		"DIR/good|start":                   "",
		"DIR/good|restart|status|stat":     "",
		"env|A=b|DIR/good":                 "",
		"sh|-c|touch DIR/ran && missing":   "",
		"sh|-c|exit 0":                     "",
		"sh|-c|exec DIR/good start":        "",
		"DIR/missing":                      "not an executable program",
		"DIR/plain":                        "not an executable program",
		"DIR/good start":                   "not an executable program",
		"DIR/windows":                      "needs the interpreter",
		"DIR/orphan":                       "needs the interpreter",
		"DIR/good|strat":                   "misspelling", //nolint:misspell // the typo under test
		"DIR/good|docker|sart":             "misspelling",
		"env|DIR/good|startt":              "misspelling",
		"sh|-c|sytemctl start docker":      "not an executable program",
		"sh|-c|touch DIR/ran; echo 'start": "rror",
	} {
		argv := strings.Split(strings.ReplaceAll(line, "DIR", dir), "|")
		err := Commands{StopArgv: []string{"true"}, StartArgv: argv}.Check(t.Context())
		if want == "" && err != nil || want != "" && (!errors.Is(err, ErrBadCommand) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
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
