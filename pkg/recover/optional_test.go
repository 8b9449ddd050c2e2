package recover_test

import (
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// A run finds these by type assertions, so a changed signature would otherwise go unnoticed.
var (
	_ recovery.WorkerJoiner  = engine.Daemon{}
	_ recovery.AddressLister = engine.Daemon{}
	_ recovery.BindReader    = engine.Daemon{}
	_ recovery.DataFinder    = (*volumerestore.Recovery)(nil)
	_ recovery.Preflighter   = (*dockerd.Outage)(nil)
	_ recovery.StopChecker   = (*dockerd.Outage)(nil)
)
