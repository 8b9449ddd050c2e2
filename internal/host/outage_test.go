package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestStopTimeout(t *testing.T) {
	cfg := config.Config{StateDir: t.TempDir(), Engine: config.Engine{
		Stop: []string{"sleep", "100"}, Start: []string{"sleep", "0.1"}, StopTimeout: config.Duration(time.Millisecond),
	}}
	control := New(cfg, Options{}).control()
	if err := control.Stop(t.Context()); err == nil || !strings.Contains(err.Error(), "within 1ms, see engine.stop_timeout") {
		t.Errorf("stop: %v", err)
	}
	if err := control.Start(t.Context()); err != nil {
		t.Errorf("the timeout also limits the start: %v", err)
	}
}

// The guard needs absolute paths, because systemd runs it in a different working directory.
func TestGuardPaths(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("SWARMDR_CONFIG", "env.yaml")
	env, err := guardEnv()
	if err != nil || !slices.Contains(env, "SWARMDR_CONFIG="+dir+"/env.yaml") {
		t.Errorf("%q, %v", env, err)
	}
	for _, c := range []struct {
		options    Options
		configured string
		want       []string
	}{
		{Options{KeyFile: "key"}, "other", []string{"--unlock-key-file", dir + "/key"}},
		{Options{}, "other", []string{"--unlock-key-file", dir + "/other"}},
		{Options{KeyFile: "credential:key"}, "", []string{"--unlock-key-file", "credential:key"}},
		{Options{KeyCommand: "cat key"}, "other", []string{"--unlock-key-command", "cat key"}},
		{Options{}, "", nil},
	} {
		c.options.ConfigFile = "config.yaml"
		argv, err := New(config.Config{UnlockKeyFile: c.configured}, c.options).guardCommand()
		require.NoError(t, err)
		got, want := argv[4:], append(c.want, "--config", dir+"/config.yaml")
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
