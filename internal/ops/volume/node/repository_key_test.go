package node_test

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// keyRig has a real restic, which calibrates its own key, behind a script that logs each call.
type keyRig struct {
	*rig
	calls string
}

// newKeyRig inserts a line of shell code before restic starts.
func newKeyRig(t *testing.T, program, line string) *keyRig {
	tier.Need(t, tier.E2E)
	r := &keyRig{rig: newRig(t, 1), calls: filepath.Join(t.TempDir(), "calls")}
	script := fmt.Sprintf("#!/bin/sh\necho \"$*\" >>'%s'\n%s\nexec '%s' \"$@\"\n", r.calls, line, program)
	require.NoError(t, exec.Command("sh", "-c", `printf %s "$1" >"$0"`, r.Host.Config.Volumes.Restic, script).Run())
	r.start("app", nil)
	return r
}

func (r *keyRig) keys() (slow, fast []string) {
	paths, _ := filepath.Glob(filepath.Join(r.stores[0], "volume-data/*/*/*/keys/*"))
	for _, path := range paths {
		file, err := os.ReadFile(path)
		require.NoError(r.T, err)
		if restic.IsFastKey(file) {
			fast = append(fast, path)
		} else {
			slow = append(slow, path)
		}
	}
	return slow, fast
}

// wantFastKeys also requires that the slow key is still there.
func (r *keyRig) wantFastKeys(fast int) {
	r.Helper()
	if gotSlow, gotFast := r.keys(); len(gotSlow) != 1 || len(gotFast) != fast {
		r.Fatalf("got the keys %q and %q, want 1 and %d", gotSlow, gotFast, fast)
	}
}

// countCalls counts the runs of restic with these words.
func (r *keyRig) countCalls(words string) int {
	log, err := os.ReadFile(r.calls)
	require.NoError(r.T, err)
	return strings.Count(string(log), words)
}

func withRealRestic(t *testing.T, test func(t *testing.T, program string)) {
	t.Run("installed", func(t *testing.T) { test(t, "restic") })
	t.Run("current", func(t *testing.T) {
		test(t, cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers")+"/restic")
	})
}

func TestEitherKeyIsEnough(t *testing.T) {
	harms := map[string]func(t *testing.T, path string){
		"missing": func(t *testing.T, path string) { require.NoError(t, os.Remove(path)) },
		"damaged": zero,
	}
	withRealRestic(t, func(t *testing.T, program string) {
		for name, harm := range harms {
			for i, which := range []string{"slow", "fast"} {
				t.Run(which+" key "+name, func(t *testing.T) {
					r := newKeyRig(t, program, "")
					first := r.backUpRows("first")
					r.wantFastKeys(1)
					harm(t, slices.Concat(r.keys())[i])

					r.want(r.restoreElsewhere(first), files{"rows": "first"})
					last := r.backUpRows("last")
					if result := r.must(node.Request{Op: node.Verify, ReadData: true}); len(result.Verified) != 1 || last.Repository != first.Repository {
						t.Errorf("the repository was given up: %+v", result)
					}
					isWarning := func(event string) bool { return strings.Contains(event, "is damaged") }
					if slices.ContainsFunc(r.events, isWarning) != (name == "damaged") {
						t.Errorf("got the steps %q", r.events)
					}
					r.want(r.restoreElsewhere(last), files{"rows": "last"})
					if _, fast := r.keys(); len(fast) != 1 {
						t.Errorf("got the fast keys %q", fast)
					}
				})
			}
		}
	})
}

func TestTwoBackupsAddOneKey(t *testing.T) {
	withRealRestic(t, func(t *testing.T, program string) {
		r := newKeyRig(t, program, "")
		r.start("other", files{"rows": "other"})
		var backups sync.WaitGroup
		for _, name := range []string{"app", "other"} {
			backups.Go(func() { r.must(backupOf(workload.Live, volume(name))) })
		}
		backups.Wait()
		r.restoreElsewhere(r.backUpRows("later"))
		r.wantFastKeys(1)
		_, fast := r.keys()
		const backupsAndRestores = 4
		if got := r.countCalls("--key-hint " + filepath.Base(fast[0])); got < backupsAndRestores || r.countCalls("masterkey") != 2 {
			t.Errorf("%d runs have used the fast key, and %d have read the master key", got, r.countCalls("masterkey"))
		}
	})
}

func TestUnprovenKeyIsNotStored(t *testing.T) {
	r := newKeyRig(t, "restic", `case "$*" in *new-key*) exit 1;; esac`)
	r.backUpRows("first")
	r.want(r.restoreElsewhere(r.backUpRows("last")), files{"rows": "last"})
	r.wantFastKeys(0)
	if got := r.countCalls("new-key"); got != 1 {
		t.Errorf("it has made %d attempts within a day", got)
	}
}

func TestChosenPasswordKeepsItsSlowKey(t *testing.T) {
	r := newKeyRig(t, "restic", "")
	dir, err := r.Host.StateDir()
	require.NoError(t, err)
	require.WriteFile(t, filepath.Join(dir, "volume.key"), "correct horse battery staple\n")
	r.backUpRows("first")
	r.wantFastKeys(0)
}
