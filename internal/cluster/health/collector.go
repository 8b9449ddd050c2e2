package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Default intervals of backups and drills, for a host whose schedules are not known.
const (
	defaultBackupInterval = 24 * time.Hour
	defaultDrillInterval  = 30 * 24 * time.Hour
)

// Records are what the agent and earlier drills have recorded on this host. The packages that
// read them import this one, so a Collector receives them as an argument.
type Records struct {
	// Agent is the report of the local agent. Without a recent one, it has at most Schedules and Scheduler.
	Agent Report
	// AgentErr is set if the local agent runs, but has not supplied a recent report.
	AgentErr error
	// Drill is the last drill on this host or, with Kit, in the stores. It is nil if none is known.
	Drill    *Drill
	DrillErr error
	// Kit, if set, is newer than the one in Agent.
	Kit *quorum.Kit
	// DrillAge is used if Agent is zero.
	DrillAge quorum.Age
	// AskAgents, if set, returns the replies of the other managers' agents by node ID. It supplies
	// their links and autopilot findings if Agent is zero, and otherwise renews an outdated reply.
	AskAgents func(ctx context.Context) map[string]Local
	// CheckNodes is required for Gather and Refresh.
	CheckNodes NodeChecker
}

// HasAgent reports whether an agent runs on this host.
func (r Records) HasAgent() bool { return !r.Agent.At.IsZero() }

// DrillAge returns the age of the last good drill, given the last drill and the schedules.
func DrillAge(last *Drill, schedules []Schedule) quorum.Age {
	_, age := (&Report{Schedules: schedules, Drill: last}).Ages()
	age.Every = cmp.Or(age.Every, defaultDrillInterval)
	return age
}

// Collector is the Monitor of a command. It adds the voters from the log on disk and the
// backups in the stores. It is not safe for concurrent use.
type Collector struct {
	// Quiet logs warnings at the info level, for a caller that draws on the terminal.
	Quiet bool

	host    *host.Host
	client  *engine.Client
	monitor *Monitor
	known   Members // from the last answer of the API
	log     MemberReader
	// expected is the swarm that the stores name, for a host without a record.
	expected host.ClusterRecord
	// listsLater means that the caller lists the stores, and sets the age of the backups.
	listsLater bool
}

// NewCollector returns a Collector without contacting anything.
func NewCollector(h *host.Host) (*Collector, error) {
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	cfg := h.Config
	monitor := NewMonitor(client, MonitorOptions{
		Local: LocalOptions{
			Version: h.Options().Version, Dir: cfg.SwarmDir, StateDir: cfg.StateDir, Key: h.UnlockKey,
			Escrow:         func() bool { return len(cfg.Recipients) > 0 },
			KeySource:      func() quorum.KeySource { return KeySourceOf(h) },
			SignerUnlisted: h.IsSignerUnlisted,
		},
		FindDir: h.DirOnDisk,
	})
	return &Collector{host: h, client: client, monitor: monitor, log: MemberReader{Key: h.UnlockKey}}, nil
}

// Check evaluates the quorum. It returns the same errors as Monitor.Check.
func (c *Collector) Check(ctx context.Context, records Records) (Result, error) {
	report := &records.Agent
	result, err := c.monitor.Check(ctx, Options{
		Known: c.known, Log: c.LoggedMembers, Replay: c.LoggedMembers, ZoneLabel: c.host.Config.ZoneLabel, Shipping: report.Local.Shipping,
		Reported: report.Quorum.Managers, Rates: report.Quorum.Rates, LastLease: report.Lease, LastOutside: report.Quorum.Outside, Failing: report.Failing(),
		Autopilot: report.Autopilot.QuorumFindings(), Stores: report.currentStores(), AskAgents: records.AskAgents,
		Kit: KitOf(&c.host.Config, cmp.Or(records.Kit, report.Local.Kit)), UnitDisabled: report.Local.UnitDisabled, Undelivered: report.Local.Undelivered,
		SingleManager: c.host.IsSingleManager(), Cluster: cmp.Or(host.ReadClusterRecord(c.host.Config.StateDir), c.expected),
		Follows: c.host.Config.FollowUnlockKey && report.Local.KeyOpens, PageError: report.Local.PageError, PatchedEngine: c.host.Config.PatchedEngine,
		Data: report.Data.findings(report.Schedules, true), FsyncSlowFor: report.Local.FsyncSlowFor, Callers: report.Local.Callers, AgentErr: records.AgentErr,
		Ages: func(ctx context.Context) (backup, drill quorum.Age) { return c.ages(ctx, records) },
	})
	if err != nil {
		return result, err
	}
	if result.LocalErr != nil {
		slog.Info("cannot inspect this manager", "err", result.LocalErr)
	}
	if result.Quorum.Source == "api" {
		c.known = result.Members
	} else {
		slog.Info("the API does not answer: using the voters in the log")
	}
	return result, nil
}

// LoggedMembers reads the voters from the log. If no key decrypts the log, or this manager has joined
// but not yet received the log, it returns the managers that dockerd last recorded.
func (c *Collector) LoggedMembers(ctx context.Context) (Members, error) {
	dir, err := c.monitor.Dir(ctx)
	if err != nil {
		return Members{}, err
	}
	m, err := c.log.Read(ctx, dir)
	if !lacksKey(err) && !errors.Is(err, raftlog.ErrNoCluster) {
		return m, err
	}
	known, knownErr := recovery.ReadRemotes(dir)
	if knownErr != nil || len(known) == 0 {
		return m, err
	}
	level := slog.LevelWarn
	if c.Quiet || config.IsInMemory(c.host.Config.UnlockKeyFile) { // that key is absent after each reboot
		level = slog.LevelInfo
	}
	slog.Log(ctx, level, "the log cannot be read: showing the managers that dockerd last recorded", "err", err)
	names := c.host.ManagerNames()
	for _, r := range known {
		m.Voters = append(m.Voters, quorum.Voter{ID: r.NodeID, Hostname: names[r.NodeID], Addr: r.Addr})
	}
	return m, nil
}

// lacksKey reports whether the unlock key is unreadable, missing or wrong.
func lacksKey(err error) bool {
	return errors.As(err, new(host.KeyError)) || errors.Is(err, unlock.ErrLocked) || errors.Is(err, unlock.ErrWrongKey)
}

// ages returns the ages in the agent's report. Without an agent it uses the newest backup in
// any store and the last drill on this host.
func (c *Collector) ages(ctx context.Context, records Records) (backup, drill quorum.Age) {
	if records.HasAgent() {
		return records.Agent.Ages()
	}
	backup.Every = cmp.Or(records.Agent.shortestInterval("backup"), defaultBackupInterval)
	if c.listsLater {
		return backup, records.DrillAge
	}
	var err error
	if backup.At, err = c.newestBackup(ctx); err != nil {
		slog.Info("cannot find the newest backup", "err", err)
	}
	return backup, records.DrillAge
}

func (c *Collector) newestBackup(ctx context.Context) (newest time.Time, err error) {
	dir, err := c.monitor.Dir(ctx)
	if err != nil {
		return newest, err
	}
	cluster, err := ClusterID(dir)
	if err != nil {
		return newest, err
	}
	// The backups of the swarm are in the configured stores, even if a flag selects other stores.
	stores, err := c.host.WithStores().Stores()
	if err != nil {
		return newest, err
	}
	finding, cancel := context.WithTimeout(ctx, DefaultTimeout/2) // the saved signers are enough for an age
	defer cancel()
	trusted, err := c.host.WithStores().TrustedSigners(finding)
	if err != nil {
		return newest, err
	}
	return NewestIn(stores, func(s snapshot.Store) (time.Time, error) {
		return NewestTime(ctx, s, cluster+"/", snapshot.NewestOptions{Trusted: trusted, Now: time.Now()})
	})
}

// stopLeaseTimeout bounds the request for the lease in CheckLease.
const stopLeaseTimeout = 2 * time.Second

// CheckLease clears q.SafeToStop unless the lease is free: its holder may be about to stop
// another manager.
func (c *Collector) CheckLease(ctx context.Context, q *Quorum) {
	if !q.SafeToStop {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stopLeaseTimeout)
	defer cancel()
	if h, err := lease.Current(ctx, c.client); err != nil {
		q.Why = fmt.Sprintf("cannot determine whether another operation is stopping managers: %v", err)
	} else {
		q.Why = describeHolder(h, time.Now())
	}
	q.SafeToStop = q.Why == ""
}

func describeHolder(h lease.Holder, now time.Time) string {
	if LeaseFree(h, now) {
		return ""
	}
	return "the lease for stopping managers is " + h.String()
}

func (c *Collector) samplesFile() string {
	return filepath.Join(c.host.Config.StateDir, "quorum-seen.json")
}

// LoadSamples restores the recent positions of the log that SaveSamples saved in earlier runs.
// They reveal frequent elections and fast growth.
func (c *Collector) LoadSamples() {
	if samples, _ := durable.ReadJSON[[]quorum.Sample](c.samplesFile(), "samples"); samples != nil {
		c.monitor.Samples = slices.DeleteFunc(*samples, func(s quorum.Sample) bool { return time.Since(s.At) > 2*quorum.RateWindow })
	}
}

// SaveSamples only logs a failure, because the caller may not be root.
func (c *Collector) SaveSamples() {
	err := durable.MkdirAll(c.host.Config.StateDir)
	if err == nil {
		err = durable.WriteJSON(c.samplesFile(), c.monitor.Samples)
	}
	if err != nil {
		slog.Info("cannot save the log's position", "err", err)
	}
}

// findExpectedCluster asks the stores if this host has no record of its swarm. That takes too long
// for a check of the quorum alone.
func (c *Collector) findExpectedCluster(ctx context.Context) {
	const timeout = 3 * time.Second
	if host.ReadClusterRecord(c.host.Config.StateDir).ID != "" {
		return
	}
	dir, _ := c.monitor.Dir(ctx) // Check reports the error
	current, err := ClusterID(dir)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if c.expected, err = c.host.ExpectedCluster(ctx, current); err != nil {
		slog.Info("cannot determine whether the swarm was replaced", "err", err)
	}
}
