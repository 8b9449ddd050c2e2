package manual_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookEngineUpgrade upgrades three managers from the oldest Docker Engine to the newest, the leader
// last.
func runbookEngineUpgrade(t *testing.T) {
	engines := labtest.Engines(t)
	from, to := engines[len(engines)-1], engines[len(engines)-2]
	r := newRunbook(t, "engine-upgrade", "", lab.Options{Managers: 3, Autolock: true, Dockerd: from})
	r.Populate("m1")
	acked := r.Secrets("m1", "acked", 3)
	backups(r)
	// The test switches the dockerd binary itself, so there is no package to install.
	r.Check(os.WriteFile(filepath.Join(r.Dir, "apt-get"), []byte("#!/bin/sh\ntest $1 = install\n"), 0o700))
	loseLeader(r)
	managers := leaderLast(r)
	mixed := func(i int) int {
		if i == 0 || i == len(managers) {
			return 0
		}
		return 1
	}
	for i, name := range managers {
		maintained(r, name)
		sure := r.At("Confirm the problem", "swarmdr quorum")
		sure.Code, sure.Said = mixed(i), []string{"this manager can be stopped safely"}
		r.At("What to do", "apt-get").After = func() { r.NewEngine(name, to) }
		up := r.At("What to do", "swarmdr quorum")
		up.Code, up.Before = mixed(i+1), func() { wantManagers(r, name) }
		seen := r.At("Verify the result", "swarmdr quorum")
		seen.Code = mixed(i + 1)
		r.At("Verify the result", "docker version").Said = []string{e2e.EngineName(to)}
		r.Follow()
		r.WantSecrets(name, acked)
	}
	r.WantKey("m1", true)
}
