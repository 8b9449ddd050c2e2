package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestDiskFull fills a manager's file system until dockerd stops writing its log. The plan first asks
// for disk space. Then either nothing is left to do, or dockerd rejects its torn log and the manager
// rejoins.
func TestDiskFull(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, fillDisk)
}

func fillDisk(t *testing.T, c swarmCase) {
	f, leader, others, _ := establish(t, c.lab(3, 0))
	broken, steward := others[0], others[1]
	f.ontoTmpfs(broken, "400m")
	f.wantManagers(leader)
	filler := filepath.Join(f.node(broken).DataRoot(), "filler")
	f.fill(filler)
	for range 12 { // most of a segment of 64 MB, however long that takes
		f.churn(leader)
	}
	f.waitFor(broken+" is unreachable", func() bool {
		f.churn(leader)
		out, _, _ := f.try(leader, "quorum", "-o", "json")
		return strings.Contains(out, `"reachable": 2`)
	})
	flags := []string{"--replace", broken, "--manager", steward + "=" + f.node(steward).DockerHost()}
	f.wantExit(3, "the disk is full", broken, append([]string{"recover", "plan"}, flags...)...)
	f.check(os.Remove(filler))
	plan := []string{"recover", "plan", flags[2], flags[3]}
	var said string
	var code int
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("exit %d: %s", code, said)
		}
	})
	f.waitFor(broken+" is back by itself, or its log is torn", func() bool {
		_, said, code = f.try(broken, plan...)
		return code == 0 || code == 3 && strings.Contains(said, "the swarm has its quorum")
	})
	if code == 0 { // 26.1.5: "wal: max entry size limit exceeded"
		f.runRecovery(broken, f.plan(broken, flags[2:]).Token, flags[2:], nil)
	}
	f.wantManagers(leader)
}

// ontoTmpfs moves a manager's data to a file system of that size.
func (f *fixture) ontoTmpfs(node, size string) {
	f.Helper()
	f.stop(node)
	root, keep := f.node(node).DataRoot(), f.TempDir()
	f.check(os.CopyFS(keep, onlySwarm{os.DirFS(root)}))
	f.check(unix.Mount("tmpfs", root, "tmpfs", 0, "size="+size))
	f.check(os.CopyFS(root, os.DirFS(keep)))
	f.start(node)
	f.unlock(node)
}

// onlySwarm leaves out what a manager without tasks does not need.
type onlySwarm struct{ fs.FS }

func (o onlySwarm) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(o.FS, name)
	if name == "." {
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "swarm" })
	}
	return entries, err
}

func (f *fixture) fill(path string) {
	f.Helper()
	file, err := os.Create(path)
	f.check(err)
	defer file.Close()
	for {
		if _, err := file.Write(make([]byte, 1<<16)); err != nil {
			return
		}
	}
}

// churn writes some megabytes to the log that leave nothing behind.
func (f *fixture) churn(leader string) {
	f.Helper()
	c, ctx := f.client(leader), f.Context()
	for range 8 {
		r, err := c.SecretCreate(ctx, client.SecretCreateOptions{
			Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: "big"}, Data: make([]byte, 490_000)},
		})
		f.check(err)
		_, err = c.SecretRemove(ctx, r.ID, client.SecretRemoveOptions{})
		f.check(err)
	}
}
