package dockerd

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
)

func settingsOf(t *testing.T, flags, config string) Settings {
	t.Helper()
	file := filepath.Join(t.TempDir(), "daemon.json")
	if config != "" {
		require.WriteFile(t, file, config)
	}
	return Settings{Argv: strings.Fields("dockerd " + flags), ConfigFile: file, BaseRoot: "/default"}.complete(t.Context())
}

func TestSettings(t *testing.T) {
	for _, c := range []struct {
		flags, config, root string
		liveRestore         bool
		errorLine           int
	}{
		{root: "/default"},
		{config: "\n", root: "/default"},
		{config: `{"bridge": "none"}`, root: "/default"},
		{config: `{"data-root": "/moved"}`, root: "/moved"},
		{config: `{"graph": "/moved"}`, root: "/moved"},
		{flags: "--data-root /flag", config: "{}", root: "/flag"},
		{config: `{"userns-remap": "no-such-user"}`, root: "/default/UID.GID"},
		{config: "\uFEFF" + `{"live-restore": true}`, root: "/default", liveRestore: true},
		{flags: "--live-restore -D", root: "/default", liveRestore: true},
		{flags: "--live-restore=false", root: "/default"},
		{config: "{\n\"debug\": true,\n}\n", root: "/default", errorLine: 3},
		{config: "{\n\"live-restore\": \"no\"}", root: "/default", errorLine: 2},
		{config: `{"data-root": `, root: "/default", errorLine: 1},
	} {
		s, line := settingsOf(t, c.flags, c.config), 0
		if e, ok := errors.AsType[*SyntaxError](s.ConfigErr); ok {
			line = e.Line
		}
		if s.DataRoot != c.root || slices.Contains(s.Conflicts, liveRestore(c.flags != "")) != c.liveRestore || line != c.errorLine || s.DataRootGuessed != (line == 1) {
			t.Errorf("%+v: %+v", c, s)
		}
	}
}

func TestSettingsOfAStoppedLabEngine(t *testing.T) {
	e := sandbox.Engine{Dir: t.TempDir()}
	if s := ReadSettings(t.Context(), e.Host()); s.DataRoot != "" || s.ConfigFile != "" {
		t.Errorf("an unknown engine: %+v", s)
	}
	require.NoError(t, e.WriteConfigs())
	require.WriteFile(t, filepath.Join(e.Dir, "daemon.json"), `{"live-restore": true}`)
	if s := ReadSettings(t.Context(), e.Host()); s.DataRoot != e.DataRoot() || !slices.Contains(s.Conflicts, liveRestore(false)) {
		t.Errorf("%+v", s)
	}
}

func TestRemappedRoot(t *testing.T) {
	etc := t.TempDir()
	require.WriteFile(t, filepath.Join(etc, "subuid"), "other:100000:65536\ndockremap:165536:65536\n")
	require.WriteFile(t, filepath.Join(etc, "subgid"), "dockremap:231072:65536\n")
	if got := remappedRoot("/root", "default", etc); got != "/root/165536.231072" {
		t.Error(got)
	}
}

func TestUnitVariables(t *testing.T) {
	file := filepath.Join(t.TempDir(), "docker")
	require.WriteFile(t, file, "# OPTS=-D\nOPTS=\"--live-restore \\\n --data-root '/a'\"\n")
	env, complete := unitEnvironment(map[string]any{
		"Environment": []string{"OPTS=-D", "NAME=a b"}, "EnvironmentFiles": [][]any{{file, false}, {"/no/such/file", true}},
	})
	got := expand([]string{"dockerd", "$OPTS", "$UNSET", "--label=${NAME}"}, env)
	if want := []string{"dockerd", "--live-restore", "--data-root", "/a", "--label=a b"}; !complete || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, complete)
	}
}

func TestLastOption(t *testing.T) {
	for line, want := range map[string]string{
		"dockerd -H fd://":                                 "",
		"dockerd --data-root /a -H fd://":                  "/a",
		"dockerd --data-root=/a --containerd=/run/c.sock":  "/a",
		"dockerd --data-root=/a -g /b":                     "/b",
		"dockerd --data-root":                              "",
		"dockerd --data-root-of-another=/a --config-file=": "",
	} {
		if got := lastOption(strings.Fields(line), "--data-root", "-g"); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
