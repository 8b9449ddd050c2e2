package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookEngineUpgrade upgrades three managers from the oldest Docker Engine to the newest, the leader
// last.
func runbookEngineUpgrade(t *testing.T) {
	engines := labtest.Engines(t)
	from, to := engines[len(engines)-1], engines[len(engines)-2]
	r := newRunbook(t, "engine-upgrade", "", lab.Options{Managers: 3, Autolock: true, Dockerd: from})
	r.populate("m1")
	acked := r.secrets("m1", "acked", 3)
	r.backups()
	// The test switches the dockerd binary itself, so there is no package to install.
	r.check(os.WriteFile(filepath.Join(r.dir, "apt-get"), []byte("#!/bin/sh\ntest $1 = install\n"), 0o700))
	r.loseLeader()
	managers := r.leaderLast()
	mixed := func(i int) int {
		if i == 0 || i == len(managers) {
			return 0
		}
		return 1
	}
	for i, name := range managers {
		r.maintained(name)
		sure := r.at("Confirm the problem", "swarmdr quorum")
		sure.code, sure.said = mixed(i), []string{"this manager can be stopped safely"}
		r.at("What to do", "apt-get").after = func() { r.newEngine(name, to) }
		up := r.at("What to do", "swarmdr quorum")
		up.code, up.before = mixed(i+1), func() { r.wantManagers(name) }
		seen := r.at("Verify the result", "swarmdr quorum")
		seen.code = mixed(i + 1)
		r.at("Verify the result", "docker version").said = []string{engineName(to)}
		r.follow()
		r.wantSecrets(name, acked)
	}
	r.wantKey("m1", true)
}

// newEngine makes a host use another dockerd binary, with the same data, from its next start.
func (f *fixture) newEngine(name, dockerd string) {
	f.Helper()
	path := filepath.Join(f.lab.Dir(), "lab.json")
	data, err := os.ReadFile(path)
	f.check(err)
	var state map[string]any
	f.decode(string(data), &state)
	for _, node := range state["nodes"].([]any) {
		if n := node.(map[string]any); n["name"] == name {
			n["dockerd"], n["engine_version"] = dockerd, engineName(dockerd)
		}
	}
	data, err = json.Marshal(state)
	f.check(err)
	f.check(os.WriteFile(path, data, 0o644))
	f.check(os.WriteFile(filepath.Join(f.node(name).Dir(), "daemon.json"), []byte("{}\n"), 0o644))
}
