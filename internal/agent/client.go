package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// This file reads the state of this host's agent for commands.

const (
	// ReportTimeout is enough for the local agent to answer on a busy host, since it has its report ready.
	// Only a running agent can cause a wait: without one, the connection fails at once.
	ReportTimeout = 2 * time.Second
	// maxReportAge is how long an agent's report is valid. Agents check every 15 s.
	maxReportAge = time.Minute
	// journalTimeout bounds the read of the autopilot's journal, which hangs without a leader.
	journalTimeout = 3 * time.Second
)

// Errors of AutopilotStatus.
var (
	ErrAutopilotOff  = errors.New("the autopilot is not configured")
	ErrAutopilotIdle = errors.New("the local agent does not run the autopilot")
)

// ReadRecords returns the report of this host's agent, if it answers within the timeout, and the last
// drill. It logs read errors.
func ReadRecords(ctx context.Context, cfg config.Config, timeout time.Duration) health.Records {
	r := health.Records{CheckNodes: volumebackup.CheckNodes}
	r.Agent, r.AgentErr = recentReport(ctx, cfg.Agent, timeout)
	r.Drill, r.DrillErr = drill.Last(cfg.StateDir)
	if r.HasAgent() {
		return r
	}
	var err error
	if r.DrillAge, err = drillAge(cfg, r.Drill); err != nil || r.DrillErr != nil {
		slog.Info("the last drill is not known", "err", cmp.Or(r.DrillErr, err))
	}
	return r
}

// KnownDrills returns what this host's agent knows of the drills on all managers, or nil.
func KnownDrills(ctx context.Context, cfg config.Config) *health.Drill {
	report, _ := recentReport(ctx, cfg.Agent, ReportTimeout) // zero after an error
	return report.Drill
}

// FindUnloaded returns nil unless this host's agent has started with the file at path, and runs with other settings.
func FindUnloaded(ctx context.Context, cfg config.Config, path string) *health.UnloadedConfig {
	report, _ := recentReport(ctx, cfg.Agent, ReportTimeout) // zero after an error
	u := report.Local.Unloaded
	if u == nil {
		return nil
	}
	loaded, _ := os.Stat(u.File) // a missing file is not the same
	named, _ := os.Stat(path)
	if !os.SameFile(loaded, named) {
		return nil
	}
	return u
}

func requestReport(ctx context.Context, path string) (health.Report, error) {
	socket := rpc.OpenSocket(path)
	defer socket.Close()
	return socket.Report(ctx)
}

// recentReport returns a zero report if no agent has a recent one. It returns an error only if an agent
// runs and seems to hang, so that its findings are unknown.
func recentReport(ctx context.Context, agent config.Agent, timeout time.Duration) (health.Report, error) {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	report, err := requestReport(ctx, agent.Socket)
	age := time.Since(report.At)
	hostname, hostnameErr := os.Hostname()
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, context.DeadlineExceeded):
		return health.Report{}, fmt.Errorf("it has not answered within %s", units.Age(time.Since(begin)))
	case err != nil:
		slog.Info("the agent does not answer", "err", err)
	case hostnameErr != nil || report.Local.Hostname != hostname: // the hosts of a lab share the socket
		slog.Info("the agent belongs to another host", "host", report.Local.Hostname)
	case age > time.Duration(agent.Interval)+maxReportAge:
		return health.Report{}, fmt.Errorf("it has not completed a check for %s", units.Age(age))
	case age > maxReportAge: // the next check may not be due yet
		slog.Info("the agent's report is old", "at", report.At)
	default:
		return report, nil
	}
	return health.Report{}, nil
}

// drillAge returns the age of the last good drill on this host. It is unknown if one manager
// drills for all.
func drillAge(cfg config.Config, last *health.Drill) (quorum.Age, error) {
	shared := slices.ContainsFunc(cfg.Schedules, func(s config.Schedule) bool { return s.Once && isDrill(s) })
	if last == nil || shared {
		return quorum.Age{}, nil
	}
	all, err := schedulesOf(cfg)
	if err != nil {
		return quorum.Age{}, err
	}
	var schedules []health.Schedule
	for i, s := range all {
		_, every := s.Line.Gaps(time.Now())
		schedules = append(schedules, health.Schedule{Command: strings.Join(cfg.Schedules[i].Run, " "), Every: every})
	}
	return health.DrillAge(last, schedules), nil
}

// AutopilotStatus returns the status of the autopilot in this host's agent, with the current
// pause if the swarm has a leader.
func AutopilotStatus(ctx context.Context, h *host.Host) (*membership.Status, error) {
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	report, err := requestReport(ctx, h.Config.Agent.Socket)
	status := report.Autopilot
	switch {
	case status == nil && !h.Config.Autopilot.Enabled():
		return nil, ErrAutopilotOff
	case status == nil:
		return nil, cmp.Or(err, ErrAutopilotIdle)
	}
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	if journal, err := autopilot.ReadJournal(ctx, client); err != nil {
		slog.Info("showing the pause that the agent saw last", "err", err)
	} else {
		status.SetPause(journal.Pause, time.Now())
	}
	return status, nil
}
