package data_test

import (
	"net/http"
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
)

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
