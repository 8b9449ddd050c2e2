package recover

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// warnDowngrade names the hosts whose Docker Engine is older than the version that wrote the snapshot.
// That is no reason to refuse, because it usually works.
func (p *Plan) warnDowngrade() {
	e := &p.Evidence
	p.Warnings = append(p.Warnings, describeDowngrade(e.thisHost(), e.Snapshot.Engine, e.Engine.Engine)...)
	for _, m := range e.Managers {
		p.Warnings = append(p.Warnings, describeDowngrade(m.Name, e.Snapshot.Engine, m.Status.Engine)...)
	}
}

// warnOlder names the managers whose Docker Engine is older than the version that wrote the log.
func (p *Plan) warnOlder() {
	for _, m := range p.Evidence.Managers {
		p.Warnings = append(p.Warnings, describeOlder(m.Name, "the survivor runs", p.Evidence.Engine.Engine, m.Status.Engine)...)
	}
}

func describeDowngrade(host, snapshot, there string) []string {
	return describeOlder(host, "the snapshot is from", snapshot, there)
}

// describeOlder returns a warning if both versions are known and the host has the older one.
func describeOlder(host, whose, version, there string) []string {
	from := quorum.ParseVersion(version)
	to := quorum.ParseVersion(there)
	if from == nil || to == nil || slices.Compare(to, from) >= 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s runs Docker %s, but %s %s. Docker does not support a downgrade, and an older version may fail to read newer data. If you can, install %[4]s or later on %[1]s.", host, there, whose, version)}
}
