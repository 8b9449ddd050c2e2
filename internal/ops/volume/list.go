package volume

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// Listing is the result of List.
type Listing struct {
	// Backups has each copy of each backup of each timeline.
	Backups []*volumes.Backup
	// TimelineOf returns the ID of a backup's timeline.
	TimelineOf func(*volumes.Backup) string
	// Timeline is the swarm's timeline, and Foreign counts the backups outside it. Both need a manager.
	Timeline string
	Foreign  int
	// IsOwn reports whether a backup is in that timeline. It is nil unless this host is a manager.
	IsOwn func(*volumes.Backup) bool
	// IsStillFailing reports whether a backup was made during failures that have not ended. It is nil unless this host is a manager.
	IsStillFailing func(*volumes.Backup) bool
	// CoverageOf returns the remedies for the service and the node of a backup, or the zero value. It is nil
	// unless this host is a manager.
	CoverageOf func(*volumes.Backup) inventory.Coverage
	// Unused are those that protect no data of the swarm. It is empty unless this host is a manager.
	Unused []Series
	// Warnings describe what was ignored.
	Warnings []string
}

// Series summarizes backups of one service on one node.
type Series struct {
	Service  string `json:"service"`
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname"`
	Backups  int    `json:"backups"`
	// Newest is when the newest of them started, and Bytes is the size of its data.
	Newest time.Time `json:"newest"`
	Bytes  int64     `json:"bytes"`
	// Reason explains why the swarm no longer uses them. It is empty if it does.
	Reason string `json:"reason,omitempty"`
}

// List returns the backups of the named services, or of all. It needs no identity.
func List(ctx context.Context, h *host.Host, cluster string, services []string) (l Listing, err error) {
	index, err := ReadIndexWith(ctx, h, cluster, health.RecordCache(h))
	if err != nil {
		return l, err
	}
	l.Backups, err = backupsOf(ctx, index, services)
	l.Warnings = index.Warnings
	l.TimelineOf = index.TimelineOf
	if err != nil || len(l.Backups) == 0 {
		return l, err
	}
	if s := ManagedSwarm(ctx, h, index.Cluster()); s != nil {
		s.LimitToOwn(index)
		own := slices.DeleteFunc(slices.Clone(l.Backups), func(b *volumes.Backup) bool { return !index.Includes(b) })
		l.Timeline = index.Lineage().Own().ID
		l.Foreign = CountBackups(l.Backups) - CountBackups(own)
		l.IsOwn = index.Includes
		s.Index = index
		s.Inventory = inventory.New(s.Inventory.Model, own)
		l.IsStillFailing = func(b *volumes.Backup) bool { return s.Inventory.IsStillFailing(b, b.NodeID) }
		l.Unused = slices.DeleteFunc(s.summarize(own), func(one Series) bool { return one.Reason == "" })
		l.CoverageOf = s.coverages(ctx)
	}
	return l, nil
}

// backupsOf returns the backups of the named services, or of all services, from every timeline.
func backupsOf(ctx context.Context, index *volumes.Index, services []string) (all []*volumes.Backup, err error) {
	if len(services) == 0 {
		return index.Everything(ctx, "")
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(services))) {
		found, err := index.Everything(ctx, name)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 || name == "" {
			return nil, ServiceError(index, name, ErrNoBackup)
		}
		all = append(all, found...)
	}
	return all, nil
}

// summarize groups backups into series. They must be in the order of Index.All.
func (s *Swarm) summarize(backups []*volumes.Backup) (all []Series) {
	for i, b := range backups {
		if i == 0 || b.Service != backups[i-1].Service || b.NodeID != backups[i-1].NodeID || s.Index.Includes(b) != s.Index.Includes(backups[i-1]) {
			all = append(all, Series{Service: b.Service, NodeID: b.NodeID, Hostname: b.Hostname, Newest: b.Started, Bytes: b.Bytes, Reason: s.whyUnused(b)})
		}
		if i == 0 || b.Name() != backups[i-1].Name() {
			all[len(all)-1].Backups++
		}
	}
	return all
}

func (s *Swarm) whyUnused(b *volumes.Backup) string {
	_, isMember := s.Node(b.NodeID)
	service := s.Inventory.Service(b.Service)
	switch {
	case !s.Index.Includes(b):
		return "another swarm has made them, in timeline " + s.Index.TimelineOf(b)
	case s.Inventory.Needs(b):
		return ""
	case b.Method == workload.Save:
		return "no service runs the image"
	case service == nil:
		return "the service is removed, or has no local data"
	case !service.Requested():
		return "the service has opted out"
	case !isMember:
		return "the node has left the swarm"
	}
	return "the service uses other data now"
}

// CountBackups counts the copies of a backup as one.
func CountBackups(all []*volumes.Backup) int {
	names := map[string]bool{}
	for _, b := range all {
		names[b.Name()] = true
	}
	return len(names)
}

// coverages reads the backups of all services at the first call, because any of them may have the good copy of a share.
func (s *Swarm) coverages(ctx context.Context) func(*volumes.Backup) inventory.Coverage {
	assess := sync.OnceValue(func() []inventory.Coverage {
		newest, err := s.Index.Newest(ctx, "", time.Time{})
		if err != nil {
			return nil
		}
		return inventory.New(s.Inventory.Model, newest).Assess()
	})
	return func(b *volumes.Backup) inventory.Coverage {
		c, _ := find.First(assess(), func(c inventory.Coverage) bool { return c.Service == b.Service && (c.NodeID == b.NodeID || c.OnShare) })
		return c
	}
}
