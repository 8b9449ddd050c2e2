package health

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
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
	// OnlyEarlierImages means that Error is only about the records of earlier images, so the newest backups are known.
	OnlyEarlierImages bool `json:"only_earlier_images,omitempty"`
	// MountBlocked means that Error is a mounts.ErrBlocked.
	MountBlocked bool         `json:"mount_blocked,omitempty"`
	ErrorKind    errkind.Kind `json:"error_kind,omitempty"`
	// Policy is workload.Policy.Volumes.
	Policy string `json:"policy,omitempty"`
	// Findings and Protection lack what depends on the schedules. See Report.Problems and Report.Protection.
	Findings   quorum.Findings `json:"findings,omitempty"`
	Protection []Protection    `json:"protection,omitempty"`
	// Workers has the condition of each worker that was asked, by its name. That is nil if it has not reported one.
	Workers map[string]*quorum.Condition `json:"workers,omitempty"`
	// Unanswered names the nodes that could not be checked, and Down the services that lack their tasks, for whatever reason.
	Unanswered []string `json:"unanswered_nodes,omitempty"`
	Down       []string `json:"down_services,omitempty"`
	// Outside names the containers outside the swarm, with their nodes.
	Outside []string `json:"outside_containers,omitempty"`
	// Waiting means that the policy covers data or images without a backup. Pending are the services among those that
	// can be backed up now.
	Waiting bool     `json:"waiting,omitempty"`
	Pending []string `json:"pending,omitempty"`
	// Healing are the services that the agent is about to back up, or to try again, so that no person is needed yet.
	Healing []string `json:"healing,omitempty"`
	// QueuedUntil has the services that lack only a first backup, and until when they may wait for an agent. See Report.Queued.
	QueuedUntil map[string]time.Time `json:"queued_until,omitempty"`
	// Accounted is the end of the last run of all services whose errors are all known from its failures and records.
	Accounted time.Time `json:"accounted,omitzero"`
	// Restored is when data was last restored, or a worker was replaced. A newer snapshot is then due.
	Restored time.Time `json:"restored,omitzero"`
}

// DataBackup is the coverage of one service on one node.
type DataBackup = inventory.Coverage

// ReadDataBackups compares the services with the stores. It reads them for services without labels
// too, because a deployment may have dropped those. Without check, it returns only the field Services.
func ReadDataBackups(ctx context.Context, h *host.Host, cluster string, model *workload.Model, check NodeChecker) *DataBackups {
	return readDataBackups(ctx, h, cluster, model, check, volumes.Cache{})
}

// WatchDataBackups is ReadDataBackups for a check that is repeated every few minutes. It lists a large store only after
// a run of backups, and otherwise at an interval that grows with the store.
func WatchDataBackups(ctx context.Context, h *host.Host, cluster string, model *workload.Model, check NodeChecker) *DataBackups {
	return readDataBackups(ctx, h, cluster, model, check, RecordCache(h))
}

func readDataBackups(ctx context.Context, h *host.Host, cluster string, model *workload.Model, check NodeChecker, listings volumes.Cache) *DataBackups {
	d := &DataBackups{At: time.Now(), Policy: model.Policy().Volumes}
	services := model.DataServices()
	d.Restored = model.Policy().Runs.LastRestored()
	d.Accounted = model.Policy().Runs.Accounted
	var nodes []NodeReport
	var asking sync.WaitGroup
	if check != nil && len(model.Services())+len(services) > 0 {
		asking.Go(func() { // a slow store must not use up the time of the nodes
			var err error
			if nodes, err = check(ctx, h, inventory.New(model, nil)); err != nil {
				d.Findings.Add(quorum.StatusWarning, quorum.CodeDataNode, "", "the nodes with data cannot be checked").Because(err.Error())
			}
		})
	}
	var stores []storeContents
	isLabelled := d.Policy == workload.AllData || slices.ContainsFunc(services, workload.DataService.Requested)
	if isLabelled || (cluster != "" && len(h.StoreConfigs()) > 0) {
		var err error
		stores, err = newestDataBackups(ctx, h, cluster, model, d.At, listings)
		isRead := err == nil
		for _, store := range stores {
			err = errors.Join(err, store.imageErr)
		}
		if err != nil {
			d.OnlyEarlierImages = isRead
			d.Error = err.Error()
			d.ErrorKind = errkind.Of(err)
			d.MountBlocked = errors.Is(err, mounts.ErrBlocked)
		}
	}
	asking.Wait()
	var newest []*volumes.Backup
	for _, store := range stores {
		newest = append(newest, store.newest...)
	}
	inv := d.compare(model, newest)
	if check != nil {
		a := &assessment{d, inv, model.Policy(), nodes}
		a.run()
		if len(stores) > 1 {
			a.findStoreGaps(h.Config, stores)
		}
		a.findRemoved(newest)
	}
	return d
}

// compare sets the field Services.
func (d *DataBackups) compare(model *workload.Model, newest []*volumes.Backup) *inventory.Inventory {
	var others []DataBackup
	inv := inventory.FromRecords(model, volumes.Records{Newest: newest, HasFailedStore: d.mayLackBackups()})
	for _, c := range inv.Assess() {
		if c.Unknown {
			c.Missing = nil
		}
		if c.Requested {
			d.Services = append(d.Services, c)
		} else {
			others = append(others, c)
		}
	}
	d.Services = append(d.Services, others...)
	return inv
}

// RecordCache returns the cache of the host's own stores. Only backups and the agent create its directory.
func RecordCache(h *host.Host) volumes.Cache {
	if h.Kit() != nil {
		return volumes.Cache{}
	}
	return volumes.Cache{Dir: filepath.Join(h.Config.StateDir, "volume-records"), MaxAge: h.Config.Volumes.ReadEvery()}
}

// newestDataBackups reads the stores concurrently, so that a hung store does not hide the others.
func newestDataBackups(ctx context.Context, h *host.Host, cluster string, model *workload.Model, read time.Time, listings volumes.Cache) ([]storeContents, error) {
	stores, trusted, err := openStores(ctx, h)
	switch {
	case err != nil:
		return nil, err
	case len(stores) == 0:
		return nil, errors.New("no store is configured")
	case cluster == "":
		return nil, errors.New("the cluster ID is not known")
	}
	return queryStores(stores, func(s snapshot.Store) (storeContents, error) {
		listed := listings.Listings(ctx, s, cluster, model)
		index, err := RecordCache(h).Read(ctx, []snapshot.Store{listed}, cluster, trusted)
		if err != nil {
			return storeContents{}, err
		}
		index.FollowSwarm(model.Lineage(), model.Policy().Runs.Log, read)
		records, err := index.RecordsFor(ctx, model, time.Time{})
		for _, text := range index.Warnings {
			slog.Warn(text)
		}
		if err != nil && records.Newest == nil {
			return storeContents{}, err
		}
		if err == nil {
			listed.Save(records.Newest)
		}
		return storeContents{s.URL(), records.Newest, err}, nil
	})
}

// mayLackBackups reports whether a store that has failed may have newer backups.
func (d *DataBackups) mayLackBackups() bool { return d.Error != "" && !d.OnlyEarlierImages }

// All returns Services, or nil if d is nil.
func (d *DataBackups) All() []DataBackup {
	if d == nil {
		return nil
	}
	return d.Services
}

// LeftData returns the argument for workload.Model.WithLeftData, so that all screens agree with the findings. It has each service
// that has or requests backups. d may be nil.
func (d *DataBackups) LeftData() map[string]workload.LeftData {
	all := map[string]workload.LeftData{}
	for _, b := range d.All() {
		isKnown := b.Requested || b.MovedFrom != "" || !b.At.IsZero()
		if isKnown && all[b.Service].Hostname == "" {
			all[b.Service] = workload.LeftData{Hostname: b.MovedFrom, Remedy: b.Remedies.Move.String(), HasExited: b.HasExited}
		}
	}
	return all
}

// Oldest returns, for each service, the node whose backup is suspect, missing or the oldest.
func Oldest(all []DataBackup) (oldest []DataBackup) {
	for _, b := range all {
		if last := len(oldest) - 1; last < 0 || oldest[last].Service != b.Service {
			oldest = append(oldest, b)
		} else if len(oldest[last].Suspect) == 0 && (len(b.Suspect) > 0 || b.At.Before(oldest[last].At)) {
			oldest[last] = b
		}
	}
	return oldest
}

// findings returns at most one finding of each code for each service, and one for the schedule. The backups that labels
// request count for the quorum, and all others only for the report. Only an agent knows the schedules.
func (d *DataBackups) findings(schedules []Schedule, byLabels bool) quorum.Findings {
	var unscheduled, all quorum.Findings
	for _, b := range d.All() {
		if isLabelled := b.Requested && !b.ByPolicy; isLabelled != byLabels {
			continue
		}
		every := d.interval(b.Service, schedules)
		if b.Requested && every == 0 && schedules != nil && unscheduled == nil {
			const text = "service %s requests a backup of its data, but no schedule of this manager runs `volume backup` for it"
			unscheduled.Add(quorum.StatusWarning, quorum.CodeDataUnscheduled, "", text, b.Service).
				Fix(remedy.Say("Run %s again, which adds the schedule volumes", remedy.Cmd("swarmdr setup")))
		}
		due := inventory.Due{Now: d.At, Every: cmp.Or(every, defaultBackupInterval)} // another manager may have made a backup since
		if d.mayLackBackups() {
			b.Missing = nil
			due = inventory.Due{}
		}
		all.AddOnce(b.Findings(due)...)
	}
	return append(unscheduled, all...)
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
