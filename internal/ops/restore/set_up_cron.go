package restore

import (
	"cmp"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// UsesCron reports whether the managers use cron in place of agents.
func (t *Target) UsesCron() bool { return t.crontab() != nil }

// crontab returns the jobs of this host. For a new host, they are those of the manager that has stored its settings last.
func (t *Target) crontab() *kit.Crontab {
	if t.host.HasAgentSocket() || exists(host.CronFile) {
		return t.host.Crontab()
	}
	if k := t.Kit(); k != nil && k.Settings != nil && !t.host.HasRunAgent() {
		return k.Settings.Cron
	}
	return nil
}

// handoverFor returns nil if a host inherits nothing. settings may be nil.
func (t *Target) handoverFor(p *recovery.Plan, h recovery.MappedHost, settings *volumes.NodeSettings) (handover *setup.Handover, err error) {
	if settings != nil {
		handover = &setup.Handover{NodeSettings: *settings}
	}
	if !t.UsesCron() || t.Kit() == nil || h.Worker || p.JoinsAsWorker(h) {
		return handover, nil
	}

	handover = cmp.Or(handover, &setup.Handover{})
	handover.Cron = &setup.CronHandover{Crontab: *cmp.Or(t.Kit().CrontabOf(h.Name), t.crontab())}
	if !h.IsHere() {
		handover.Cron.Settings, err = setup.ShareSettings(t.ownOptions())
	}
	return handover, err
}

// ownOptions leaves out the stores and keys that were for reading the snapshot.
func (t *Target) ownOptions() host.Options {
	o := t.host.Options()
	return host.Options{ConfigFile: o.ConfigFile, DockerHost: o.DockerHost, Version: o.Version}
}
