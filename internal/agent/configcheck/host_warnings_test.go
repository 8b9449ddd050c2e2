package configcheck_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/agent/configcheck"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestDoubts(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "swarm/raft"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "empty"), nil, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "my tool"), []byte("#!/bin/sh\n"), 0o700))
	require.WriteFile(t, filepath.Join(dir, "keys"), "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n")
	require.WriteFile(t, filepath.Join(dir, "process"), "[default]\ncredential_process = /bin/keys\n")
	for text, want := range map[string]string{
		"stores: [{url: 's3://b', credentials_file: DIR/none}]":       "stores[0].credentials_file: DIR/none does not exist",
		"stores: [{url: 's3://b', credentials_file: DIR/my tool}]":    "has no keys",
		"stores: [{url: 's3://b', credentials_file: DIR/keys}]":       "",
		"stores: [{url: 's3://b', credentials_file: DIR/process}]":    "",
		"notify: {heartbeats: [{url_file: DIR/empty}]}":               "notify.heartbeats[0].url_file: DIR/empty is empty",
		"unlock_key_file: DIR":                                        "DIR is a directory",
		"engine: {stop: [sh], start: [systemctl start docker]}":       "engine.start: The first item contains a space",
		"unlock_key_command: [DIR/my tool]":                           "",
		"unlock_key_command: [./tool]":                                "path is relative",
		"notify: {urls_command: [no-such-program]}":                   "was not found",
		"volumes: {restic: DIR/empty}":                                "volumes.restic: DIR/empty is not a program",
		"volumes: {restic: DIR/my tool, bind_paths: [DIR, DIR/none]}": "volumes.bind_paths[1]: DIR/none does not exist",
		"swarm_dir: DIR":       "Write DIR/swarm.",
		"swarm_dir: DIR/swarm": "",
	} {
		got := config.Warnings("c", []byte(strings.ReplaceAll(text, "DIR", dir)), configcheck.HostWarnings)
		if len(got) != min(len(want), 1) || want != "" && !strings.Contains(got[0].String(), strings.ReplaceAll(want, "DIR", dir)) {
			t.Errorf("%q: got %v, want %q", text, got, want)
		}
	}
}
