package agent

import (
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
)

// InspectSchedules adds the schedules by which to judge the backups of a host on which no agent is installed.
func InspectSchedules(h *host.Host, r *health.Records) {
	switch {
	case r.HasAgent():
	case h.UsesCron():
		r.Agent.Scheduler = health.ByCron
		for _, job := range h.CronJobs() {
			r.Agent.Schedules = append(r.Agent.Schedules, describeJob(job, time.Now()))
		}
	case !h.HasRunAgent():
		r.Agent.Scheduler = health.ByOperator
		for _, s := range h.Config.Schedules {
			r.Agent.Schedules = append(r.Agent.Schedules, describeJob(host.CronJob{Times: s.Cron, Command: strings.Join(s.Run, " ")}, time.Now()))
		}
	}
}

func describeJob(job host.CronJob, now time.Time) health.Schedule {
	name, _, _ := strings.Cut(job.Command, " -")
	zone, seconds := now.Zone()
	s := health.Schedule{Name: name, Cron: job.Times, Zone: zone, Command: job.Command}
	line, err := schedule.Parse(job.Times, "UTC")
	if err != nil {
		return s // such as @reboot, which has no interval
	}

	offset := time.Duration(seconds) * time.Second
	s.Next = line.Next(now.Add(offset)).Add(-offset)
	_, s.Every = line.Gaps(now)
	return s
}
