package cli

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	// agentLimit bounds the request to the local agent, which has its report ready.
	agentLimit = 200 * time.Millisecond
	// maxReportAge is how long an agent's report is valid. Agents check every 15 s.
	maxReportAge = time.Minute
	// Default intervals of backups and drills, used if no schedule is known.
	usualBackups = 24 * time.Hour
	usualDrills  = 30 * 24 * time.Hour
)

// quorumChecker gives a health.Monitor what a command knows: the report of the local agent,
// the log on disk and the stores.
type quorumChecker struct {
	o       *quorumOptions
	cfg     config.Config
	client  *engine.Client
	monitor *health.Monitor
	known   health.Members // from the last answer of the API
	log     health.MemberReader
}

func newQuorumChecker(o *quorumOptions, cfg config.Config, client *engine.Client) *quorumChecker {
	key := func(ctx context.Context) (unlock.Key, error) { return o.keyOptions.Read(ctx, cfg) }
	monitor := health.NewMonitor(client, health.MonitorOptions{
		Local: health.LocalOptions{
			Version: version, Dir: cfg.SwarmDir, StateDir: cfg.StateDir, Key: key,
			Escrow: func() bool { return len(cfg.Recipients) > 0 },
		},
		FindDir: func(cause error) (string, error) { return host.DirOnDisk(o.Resolve(cfg), cause) },
	})
	return &quorumChecker{o: o, cfg: cfg, client: client, monitor: monitor, log: health.MemberReader{Key: key}}
}

func (l *quorumChecker) check(ctx context.Context) (health.Result, error) {
	report := agentReport(ctx, l.cfg.Agent.Socket)
	result, err := l.monitor.Check(ctx, health.Options{
		Known: l.known, Log: l.members, ZoneLabel: l.cfg.ZoneLabel, Shipping: report.Local.Shipping,
		Reported: report.Quorum.Managers, Rates: report.Quorum.Rates, LastLease: report.Lease, Failing: report.Failing(),
		Autopilot: report.Autopilot.QuorumFindings(),
		Ages:      func(ctx context.Context) (backup, drill quorum.Age) { return l.ages(ctx, &report) },
	})
	if err != nil {
		return result, err
	}
	if result.LocalErr != nil {
		slog.Info("cannot inspect this manager", "err", result.LocalErr)
	}
	if result.Quorum.Source == "api" {
		l.known = result.Members
	} else {
		slog.Info("the API does not answer: using the voters in the log")
	}
	return result, nil
}

// agentReport returns the report of the local agent, or a zero one if there is no fresh
// report.
func agentReport(ctx context.Context, path string) health.Report {
	return agentReportWithin(ctx, path, agentLimit)
}

func agentReportWithin(ctx context.Context, path string, limit time.Duration) health.Report {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	socket := rpc.OpenSocket(path)
	defer socket.Close()
	report, err := socket.Report(ctx)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return health.Report{}
	case err != nil:
		slog.Info("the agent does not answer", "err", err)
		return health.Report{}
	case time.Since(report.At) > maxReportAge:
		slog.Info("the agent's report is old", "at", report.At)
		return health.Report{}
	}
	// The hosts of a lab share the machine's socket.
	if host, err := os.Hostname(); err != nil || report.Local.Hostname != host {
		slog.Info("the agent belongs to another host", "host", report.Local.Hostname)
		return health.Report{}
	}
	return report
}

// members reads the voters from the log. If no key opens it, or this manager has joined and
// not received it yet, members returns the managers that the engine knew last.
func (l *quorumChecker) members(ctx context.Context) (health.Members, error) {
	dir, err := l.monitor.Dir(ctx)
	if err != nil {
		return health.Members{}, err
	}
	m, err := l.log.Read(ctx, dir)
	if err == nil || exitCode(err) != exitKey && !errors.Is(err, raftlog.ErrNoCluster) {
		return m, err
	}
	known, knownErr := recovery.ReadRemotes(dir)
	if knownErr != nil || len(known) == 0 {
		return m, err
	}
	level := slog.LevelWarn
	if l.o.watch {
		level = slog.LevelInfo // a warning would garble the screen
	}
	slog.Log(ctx, level, "the log cannot be read: showing the managers that the engine knew last, without names", "err", err)
	for _, r := range known {
		m.Voters = append(m.Voters, quorum.Voter{ID: r.NodeID, Addr: r.Addr})
	}
	return m, nil
}

// ages returns the ages in the agent's report. Without an agent it uses the newest backup in
// any store and the last drill on this host.
func (l *quorumChecker) ages(ctx context.Context, report *health.Report) (backup, drill quorum.Age) {
	if !report.At.IsZero() {
		return report.Ages()
	}
	newest, err := l.newestBackup(ctx)
	if err != nil {
		slog.Info("cannot find the newest backup", "err", err)
	}
	if drill, err = drillAge(l.cfg); err != nil {
		slog.Info("the last drill is not known", "err", err)
	}
	return quorum.Age{At: newest, Every: usualBackups}, drill
}

// drillAge returns the age of the last good drill on this host. It is unknown if one manager
// drills for all.
func drillAge(cfg config.Config) (quorum.Age, error) {
	last, err := drill.Last(cfg.StateDir)
	shared := slices.ContainsFunc(cfg.Schedules, func(s config.Schedule) bool {
		return s.Once && len(s.Run) > 0 && s.Run[0] == "drill"
	})
	if err != nil || last == nil || shared {
		return quorum.Age{}, err
	}
	schedules, err := healthSchedules(cfg)
	if err != nil {
		return quorum.Age{}, err
	}
	r := health.Report{Schedules: schedules, Drill: last}
	_, age := r.Ages()
	if age.Every == 0 {
		age.Every = usualDrills
	}
	return age, nil
}

// healthSchedules returns the configured schedules, without their runs.
func healthSchedules(cfg config.Config) ([]health.Schedule, error) {
	all, err := schedulesOf(cfg)
	var list []health.Schedule
	for i, s := range all {
		_, every := s.Line.Gaps(time.Now())
		list = append(list, health.Schedule{Name: s.Name, Command: strings.Join(cfg.Schedules[i].Run, " "), Every: every})
	}
	return list, err
}

func (l *quorumChecker) newestBackup(ctx context.Context) (newest time.Time, err error) {
	dir, err := l.monitor.Dir(ctx)
	if err != nil {
		return newest, err
	}
	cluster, err := health.ClusterID(dir)
	if err != nil {
		return newest, err
	}
	stores, err := (&storeOptions{}).OpenAll(l.cfg)
	if err != nil {
		return newest, err
	}
	trusted, err := host.TrustedSigners(l.cfg)
	if err != nil {
		return newest, err
	}
	return newestIn(stores, func(s snapshot.Store) (time.Time, error) {
		return newestTime(ctx, s, cluster+"/", snapshot.NewestOptions{Trusted: trusted, Now: time.Now()})
	})
}

// apiLimit bounds an API call whose answer a command needs. Without a leader the API takes
// 20 s to fail.
const apiLimit = 5 * time.Second
