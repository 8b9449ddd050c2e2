package setup

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/schedules"
)

// Cron describes what a manager without an agent needs until cron runs its jobs.
type Cron struct {
	// File is the file to install as host.CronFile. It is empty if that is done.
	File string
	// Program is this program, if cron would not find one.
	Program string
	// LacksDaemon and LacksMailer mean that the host has no cron, and no sendmail.
	LacksDaemon, LacksMailer bool
	// NotSetUp names the other managers that have neither an agent nor a backup.
	NotSetUp []string
}

// keepsCron reports whether the host has chosen cron, so that a setup without flags must not start an agent beside it.
func keepsCron(h *host.Host) bool { return h.UsesCron() && !hasAgentSocket(h) }

func hasAgentSocket(h *host.Host) bool {
	_, err := os.Stat(h.Config.Agent.Socket)
	return err == nil
}

// cronFile is written by setup, because the bare binary comes without examples.
func cronFile(configPath string) File {
	text := strings.Replace(schedules.Cron, "="+config.DefaultPath, "="+configPath, 1)
	return File{Path: filepath.Join(filepath.Dir(configPath), "cron"), Kind: Unit, data: []byte(text)}
}

// inspectCron sets Result.Cron, unless the operator runs the agent in another way.
func (r *run) inspectCron(ctx context.Context) error {
	if !r.NoAgent || hasAgentSocket(r.host) {
		return nil
	}
	isInstalled := func(program string) bool { return r.systemd.existsIn(program, searchPath...) }
	c := &Cron{LacksDaemon: !isInstalled("cron") && !isInstalled("crond"), LacksMailer: !isInstalled("sendmail")}
	if !r.host.UsesCron() {
		c.File = cronFile(r.manager.ConfigPath).Path
	}
	if !isInstalled("swarmdr") {
		c.Program, _ = os.Executable()
	}
	r.result.Cron = c

	store, err := r.host.WithConfig(r.plan.Config).Store()
	if err != nil {
		return err
	}
	for _, p := range r.others {
		names, err := snapshot.List(ctx, store, r.node.ClusterID+"/"+p.NodeID+"/")
		if err != nil {
			return err
		}
		if len(names) == 0 && slices.Contains(r.result.WithoutAgent, p.Hostname) {
			c.NotSetUp = append(c.NotSetUp, p.Hostname)
		}
	}
	return nil
}
