package restore

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// DataPoint returns the time that the restored data must precede, or the zero time for the newest backups. For a
// named snapshot or an index, it is the time of the last recovered entry, or else of the snapshot.
func (o Options) DataPoint(e *recovery.Evidence) time.Time {
	s := e.Snapshot
	at := o.Snapshot.At
	switch {
	case s == nil, !at.Time.IsZero(), at.Index == 0 && o.Snapshot.Name == snapshot.Latest:
		return at.Time
	case s.Replayed != nil && !s.Replayed.Time.IsZero():
		return s.Replayed.Time
	default:
		return s.Created
	}
}

func (t *Target) newData(o Options) *volumerestore.Recovery {
	source := volume.Source{Identities: o.Snapshot.Identities, AnySigner: o.Snapshot.AnySigner}
	return &volumerestore.Recovery{
		Host: t.host, Point: o.DataPoint, Options: volumerestore.Options{Source: source, Hosts: t.otherHosts()},
	}
}

// Host returns the host that Open was called with.
func (t *Target) Host() *host.Host { return t.host }
