package node_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestComplaintsAreNoDamage imitates the output of restic, whose retries would take up to 15 minutes.
func TestComplaintsAreNoDamage(t *testing.T) {
	const retry = "List(data) returned error, retrying after 1s: Please reduce your request rate.\n"
	for name, output := range map[string]string{
		"throttled listing": retry + "pack $pack: does not exist",
		"refused listing":   "pack $pack: does not exist",
		"wrong size":        "pack $pack: unexpected file size: got 0, expected 100",
		"throttled reading": retry + "id 0123abcd not found in repository",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1)
			r.start("app", files{"rows": "1"})
			repository := r.must(backupOf(workload.Live, volume("app"))).Repository
			packs, _ := filepath.Glob(filepath.Join(r.stores[0], repository, "data/*/*"))
			script := fmt.Sprintf("#!/bin/sh\n[ $1 = version ] && exec echo restic 0.14.0\npack=%s\necho \"%s\" >&2\nexit 1\n", filepath.Base(packs[0]), output)
			require.NoError(t, exec.Command("sh", "-c", `printf %s "$1" >"$0"`, r.Host.Config.Volumes.Restic, script).Run())
			result := r.must(node.Request{Op: node.Verify})
			if len(result.Damage) > 0 || len(result.Verified) > 0 || len(result.Problems) != 1 {
				t.Errorf("want a failed check without damage, got %+v", result)
			}
		})
	}
}

func TestDamagedCacheIsNoDamage(t *testing.T) {
	for _, kind := range []string{"index", "snapshots", "data"} {
		t.Run(kind, func(t *testing.T) {
			r := newRig(t, 1)
			r.start("app", files{"rows": "1"})
			first := r.must(backupOf(workload.Live, volume("app"))).Repository
			r.must(node.Request{Op: node.Verify})
			zero(t, filepath.Join(r.Host.Config.StateDir, "restic-cache/*", kind, "*/*"))
			if result := r.must(node.Request{Op: node.Verify}); len(result.Verified) != 1 {
				t.Errorf("with a damaged cache: %+v", result)
			}
			if next := r.must(backupOf(workload.Live, volume("app"))).Repository; next != first {
				t.Errorf("the next backup has used %s", next)
			}
		})
	}
}

func TestGoodCacheHidesNoDamage(t *testing.T) {
	for _, pattern := range []string{"index/*", "snapshots/*", "data/*/*"} {
		t.Run(pattern, func(t *testing.T) {
			r := newRig(t, 1)
			r.start("app", files{"rows": "1"})
			repository := r.must(backupOf(workload.Live, volume("app"))).Repository
			zero(t, filepath.Join(r.stores[0], repository, pattern))
			if result := r.must(node.Request{Op: node.Verify, ReadData: true}); len(result.Damage) != 1 {
				t.Errorf("after the damage: %+v", result)
			}
		})
	}
}

// zero overwrites files, and keeps their sizes.
func zero(t *testing.T, pattern string) {
	t.Helper()
	names, _ := filepath.Glob(pattern)
	if len(names) == 0 {
		t.Fatalf("nothing matches %s", pattern)
	}
	for _, name := range names {
		info, err := os.Stat(name)
		require.NoError(t, err)
		require.NoError(t, os.Chmod(name, 0o600))
		require.NoError(t, os.WriteFile(name, make([]byte, info.Size()), 0o600))
	}
}

// TestRepairFromVersions follows docs/volumes.md.
func TestRepairFromVersions(t *testing.T) {
	for _, version := range []string{"installed", "current"} {
		t.Run(version, func(t *testing.T) {
			r := newRig(t, 1)
			if version == "current" {
				r.Host.Config.Volumes.Restic = nodetest.CurrentRestic(t)
			}
			l := newHistoryRig(r)
			want := nodetest.Files(t, l.restoreElsewhere(l.first))
			l.spoil("mkdir ../versions && cp -r data ../versions && rm " + oldestPack)
			l.wantDamage()
			l.backUpRows("in the next repository")

			config := r.Host.Config
			l.spoil(fmt.Sprintf("cp -rn ../versions/data . && '%s' --no-cache -r . -p '%s/volume.key' rebuild-index && rm config.damaged",
				config.Volumes.Restic, config.StateDir))
			l.want(l.restoreElsewhere(l.first), want)
			if next := l.backUpRows("after the repair"); next.Repository != l.first.Repository {
				t.Errorf("the next backup has used %s", next.Repository)
			}
			if result := l.must(node.Request{Op: node.Verify}); len(result.Verified) != 1 {
				t.Errorf("after the repair: %+v", result)
			}
		})
	}
}

// A kill must find the marker in place at any time.
func TestFailedRepairKeepsTheMarker(t *testing.T) {
	l := newHistoryRig(newRig(t, 1))
	l.spoil("rm " + oldestPack)
	l.wantDamage()
	l.backUpRows("in the next repository")
	l.spoil("echo first >config.damaged")
	if result := l.must(node.Request{Op: node.Repair}); len(result.Damage) != 1 {
		t.Errorf("the repair gives %+v", result)
	}
	l.spoil("grep -x first config.damaged && test -s config.unrepaired")
}
