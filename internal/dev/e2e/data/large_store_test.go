package data_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestRunAfterAgentsListing has a real agent and a bucket with so many backups that a run reuses the agent's listing.
// Deleted objects must be noticed all the same.
func TestRunAfterAgentsListing(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	var listings atomic.Int64
	useBucket(v, "retention: {last: 300}", func(r *http.Request) {
		prefix := r.URL.Query().Get("prefix")
		isOfRecords := strings.HasPrefix(prefix, "volume-index/") && strings.HasSuffix(prefix, "/")
		if isOfRecords && r.URL.Query().Get("start-after") == "" {
			listings.Add(1)
		}
	})
	v.CreateService("web", lab.TaskImage)
	dir := v.VolumeDir("m1", "web")
	v.Fill(dir)
	v.Must("volume", "backup")
	h := addLongHistory(v)

	agents := v.Agents()
	letAgentList := func() {
		agents.StartAgent("m1")
		agents.ReportOf("m1", "the agent has listed the store", func(r health.Report) bool { return r.Data != nil && len(r.Data.Services) > 0 })
		agents.EndAgent("m1", syscall.SIGTERM) // its own listings must not count
		listings.Store(0)
	}

	letAgentList()
	for range 2 { // the second run has only the listing that the first has saved
		v.Fill(dir)
		v.Must("volume", "backup")
	}
	if n := listings.Load(); n != 0 {
		t.Errorf("the runs have listed all records %d times", n)
	}

	newest := newestBackup(v, h)
	letAgentList()
	v.Check(newest.Store.Delete(t.Context(), newest.Repository+"/snapshots/"+newest.Parts[0].Snapshot))
	want := v.Fill(dir)
	v.Must("volume", "backup")
	if listings.Load() == 0 {
		t.Error("the run has relied on a listing with a deleted restic snapshot")
	}
	v.Empty(dir)
	v.Must(v.Confirmed("web")...)
	v.WantFiles(dir, want)

	v.Must("volume", "backup", "--read-data") // the node learns that its repository is large
	v.Must("volume", "backup")
	var largest snapshot.Object
	for pack, err := range newest.Store.List(t.Context(), newest.Repository+"/data/") {
		v.Check(err)
		if pack.Size > largest.Size {
			largest = pack
		}
	}
	v.Check(newest.Store.Delete(t.Context(), largest.Name))
	v.Fails("the repository is damaged", "volume", "backup")
	v.Empty(dir)
	v.Must(v.Confirmed("web")...)
	v.WantFiles(dir, want)
}

// TestRunAfterRecovery recovers the very state for which the manager has saved its listing of a large store. The store
// has a later backup, with which the next run must compare.
func TestRunAfterRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	kit := filepath.Join(v.Dir, "kit.txt")
	v.Write(v.Node("m1").ConfigFile(), v.BareConfigs()["m1"]+"\nretention: {last: 300}\n")
	v.CreateService("web", lab.TaskImage)
	v.SetUp("m1", "--store", v.Store(), "--new-kit", kit)
	v.Fill(v.VolumeDir("m1", "web"))
	v.Must("volume", "backup")
	cache := health.RecordCache(addLongHistory(v)).Dir
	v.Must("backup", "--mode", "hot")

	v.Check(os.Rename(cache, cache+".aside")) // as if another manager made the next run
	v.CreateService("uploads", lab.TaskImage)
	want := v.Fill(v.VolumeDir("m1", "uploads"))
	v.Must("volume", "backup", "uploads")
	v.Check(os.RemoveAll(cache))
	v.Check(os.Rename(cache+".aside", cache))

	v.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm --force uploads")
	flags := []string{"--kit", kit, "--snapshot", "latest"}
	v.Must(e2e.RecoverRun(v.Plan("m1", flags).Token, flags)...)
	v.CreateService("uploads", lab.TaskImage)
	v.Fails("suspect", "volume", "backup", "uploads")
	v.Must(v.WithToken("volume", "restore", "uploads", "--into-volume", "check", "--kit", kit)...)
	v.WantFiles(v.VolumeDir("m1", "check"), want)
}

// TestAgentNoticesRemoval removes the backups while the agent has a saved listing of them.
func TestAgentNoticesRemoval(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	useBucket(v, "retention: {last: 300}", func(*http.Request) {})
	v.CreateService("web", lab.TaskImage)
	v.Fill(v.VolumeDir("m1", "web"))
	v.Must("volume", "backup")
	addLongHistory(v)

	agents := v.Agents()
	hasBackup := func() bool {
		agents.StartAgent("m1") // it checks the store at once
		defer agents.EndAgent("m1", syscall.SIGTERM)
		r := agents.ReportOf("m1", "the agent has checked the store", func(r health.Report) bool { return len(r.Data.All()) > 0 })
		return !r.Data.Services[0].At.IsZero()
	}
	if !hasBackup() {
		t.Fatal("the agent finds no backup before the removal")
	}
	v.Must(v.WithToken("volume", "remove", "web")...)
	if hasBackup() {
		t.Error("the agent still reports a backup that was removed")
	}
}

// addLongHistory repeats the backup of web until the store counts as large, and then runs a backup. It returns m1.
func addLongHistory(v *e2e.VolumeRig) *host.Host {
	h := host.New(v.LoadConfig(v.Node("m1").ConfigFile()), host.Options{DockerHost: v.Node("m1").DockerHost()})
	v.Cleanup(func() { h.Close() })
	key, err := h.Signer()
	v.Check(err)
	first := newestBackup(v, h)
	nodetest.NewHistory(v.T, first, h.Config.StateDir, key).Repeat(first, 260)
	v.Must("volume", "backup")
	return h
}

func newestBackup(v *e2e.VolumeRig, h *host.Host) *volumes.Backup {
	index, err := volume.ReadIndex(v.Context(), h, "")
	v.Check(err)
	newest, err := index.Newest(v.Context(), "web", time.Time{})
	v.Check(err)
	return newest[0]
}
