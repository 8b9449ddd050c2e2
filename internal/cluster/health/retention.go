package health

import (
	"context"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/cluster/retentions"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// CompareRetentions adds only advice, because the managers then keep more and not less.
func (d *DataBackups) CompareRetentions(ctx context.Context, h *host.Host, swarm retentions.Swarm) {
	others, err := retentions.Read(ctx, swarm)
	if err != nil {
		slog.Info("cannot read the retention of the other managers", "err", err)
	}
	for _, other := range others {
		for _, clause := range retentions.Of(h.Config).Differences(other) {
			d.Findings.Add(quorum.StatusOK, quorum.CodeRetention, other.Hostname, "%s %s", other.Hostname, clause).
				Explain("No manager deletes a backup that another one keeps").
				Fix(remedy.Say("To keep fewer, write the same retention into %s on each manager, and run %s there", h.Options().ConfigPath(), remedy.Cmd("swarmdr setup")))
		}
	}
}
