package health

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// DataBackups describes how the local data of the services is backed up.
type DataBackups struct {
	// At is when the stores were read.
	At time.Time `json:"at"`
	// Services has an entry for each service and node. Those that request a backup come first.
	Services []DataBackup `json:"services,omitempty"`
	// Error explains why a store could not be read. That store may have newer backups.
	Error string `json:"error,omitempty"`
}

// DataBackup is the coverage of one service on one node.
type DataBackup struct {
	volumes.Coverage
	// Unknown means that no backup was found, but that a store could not be read.
	Unknown bool `json:"unknown,omitempty"`
}

// Describe returns the age of the backup and its method, or why there is none, in a few words.
func (b DataBackup) Describe(now time.Time) string {
	switch {
	case b.Problem != "":
		return "wrong labels"
	case b.Unknown:
		return "unknown"
	case !b.Requested:
		return "none"
	case b.At.IsZero():
		return "none yet"
	case len(b.Missing) > 0:
		return units.Age(now.Sub(b.At)) + " ago (incomplete)"
	}
	return units.Age(now.Sub(b.At)) + " ago (" + string(b.Method) + ")"
}

// ListData names volumes and bind mounts.
func ListData(data []workload.Data) string {
	var names []string
	for _, d := range data {
		names = append(names, d.String())
	}
	return strings.Join(names, ", ")
}

// ReadDataBackups compares the services with the stores. It reads no store unless a service requests a backup.
func ReadDataBackups(ctx context.Context, h *host.Host, cluster string, services []workload.DataService) *DataBackups {
	d := &DataBackups{At: time.Now()}
	var newest []*volumes.Backup
	if slices.ContainsFunc(services, func(s workload.DataService) bool { return s.Policy != nil || s.Err != nil }) {
		var err error
		if newest, err = newestDataBackups(ctx, h, cluster); err != nil {
			d.Error = err.Error()
		}
	}
	var others []DataBackup
	for _, c := range volumes.Assess(services, newest) {
		switch {
		case !c.Requested:
			others = append(others, DataBackup{Coverage: c})
		case d.Error != "" && c.At.IsZero():
			c.Missing = nil
			d.Services = append(d.Services, DataBackup{c, true})
		default:
			d.Services = append(d.Services, DataBackup{Coverage: c})
		}
	}
	d.Services = append(d.Services, others...)
	return d
}

// newestDataBackups reads the stores concurrently, so that a hung store does not hide the others.
func newestDataBackups(ctx context.Context, h *host.Host, cluster string) ([]*volumes.Backup, error) {
	stores, trusted, err := openStores(h)
	switch {
	case err != nil:
		return nil, err
	case len(stores) == 0:
		return nil, errors.New("no store is configured")
	case cluster == "":
		return nil, errors.New("the cluster ID is not known")
	}
	found, err := queryStores(stores, func(s snapshot.Store) ([]*volumes.Backup, error) {
		index, err := volumes.Read(ctx, []snapshot.Store{s}, cluster, trusted)
		if err != nil {
			return nil, err
		}
		newest, err := index.Newest(ctx, "", time.Time{})
		for _, text := range index.Warnings {
			slog.Warn(text)
		}
		return newest, err
	})
	all := slices.Concat(found...)
	slices.SortStableFunc(all, func(a, b *volumes.Backup) int { return b.Started.Compare(a.Started) })
	return all, err
}

// All returns Services, or nil if d is nil.
func (d *DataBackups) All() []DataBackup {
	if d == nil {
		return nil
	}
	return d.Services
}

// Oldest returns, for each service, the node whose backup is the oldest or is missing.
func Oldest(all []DataBackup) (oldest []DataBackup) {
	for _, b := range all {
		if last := len(oldest) - 1; last < 0 || oldest[last].Service != b.Service {
			oldest = append(oldest, b)
		} else if b.At.Before(oldest[last].At) {
			oldest[last] = b
		}
	}
	return oldest
}

// requested returns the input of the findings. Only an agent knows the schedules.
func (d *DataBackups) requested(schedules []Schedule) (all []quorum.DataBackup) {
	for _, b := range d.All() {
		if !b.Requested {
			break
		}
		every := d.interval(b.Service, schedules)
		one := quorum.DataBackup{
			Service: b.Service, Hostname: b.Hostname, Problem: b.Problem,
			Every: cmp.Or(every, defaultBackupInterval), Unscheduled: every == 0 && schedules != nil,
		}
		if d.Error == "" {
			one.Missing = ListData(b.Missing)
			if !b.At.IsZero() {
				one.Age = d.At.Sub(b.At) // another manager may have made a backup since
			}
		}
		all = append(all, one)
	}
	return all
}

// interval returns 0 if no schedule backs up the service. A schedule that names no service backs up
// all services.
func (d *DataBackups) interval(service string, schedules []Schedule) (every time.Duration) {
	for _, s := range schedules {
		rest, ok := strings.CutPrefix(s.Command+" ", "volume backup ")
		args := strings.Fields(rest)
		isNamed := func(b DataBackup) bool { return slices.Contains(args, b.Service) }
		if ok && (slices.Contains(args, service) || !slices.ContainsFunc(d.Services, isNamed)) {
			every = min(cmp.Or(every, s.Every), cmp.Or(s.Every, every))
		}
	}
	return every
}
