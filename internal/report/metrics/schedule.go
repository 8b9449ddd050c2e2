package metrics

import (
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

func scheduleMetrics() []metric {
	both := []string{"schedule", "command"}
	return []metric{
		{
			name: "swarmdr_backup_last_success_timestamp_seconds", labels: []string{"schedule"}, agent: true,
			help: "Time of the last successful run of a backup schedule, or 0 for never.",
			collect: func(r *health.Report, emit series) {
				for _, s := range r.Schedules {
					if command(s) == "backup" {
						emitTimeOrNever(emit, s.LastSuccess, s.Name)
					}
				}
			},
		},
		{
			name: "swarmdr_schedule_last_success_timestamp_seconds", labels: both, agent: true,
			help:    "Time of the last successful run of a schedule, or 0 for never.",
			collect: eachSchedule(func(s health.Schedule, emit series) { emitTimeOrNever(emit, s.LastSuccess) }),
		},
		{
			name: "swarmdr_schedule_expected_interval_seconds", labels: both, agent: true,
			help:    "Longest interval between two runs, according to the cron expression.",
			collect: eachSchedule(func(s health.Schedule, emit series) { emit(s.Every.Seconds()) }),
		},
		{
			name: "swarmdr_schedule_next_timestamp_seconds", labels: both, agent: true,
			help:    "Time of the next run.",
			collect: eachSchedule(func(s health.Schedule, emit series) { emitTime(emit, s.Next) }),
		},
		{
			name: "swarmdr_schedule_running", labels: both, agent: true,
			help:    "1 while a schedule is running.",
			collect: eachSchedule(func(s health.Schedule, emit series) { emit(boolValue(s.Running)) }),
		},
		{
			name: "swarmdr_schedule_last_duration_seconds", labels: both, agent: true,
			help:    "Duration of the last run. Absent before the first run.",
			collect: eachRun(func(l health.Run, emit series) { emit(l.Took.Seconds()) }),
		},
		{
			name: "swarmdr_schedule_last_exit_code", labels: both, agent: true,
			help:    "Exit code of the last run. Absent before the first run.",
			collect: eachRun(func(l health.Run, emit series) { emit(float64(l.Exit)) }),
		},
		{
			name: "swarmdr_schedule_consecutive_failures", labels: both, agent: true,
			help:    "Number of failed runs since the last success, or since another manager took a slot.",
			collect: eachSchedule(func(s health.Schedule, emit series) { emit(float64(s.Failures)) }),
		},
		{
			name: "swarmdr_schedule_missed_slots", labels: both, agent: true,
			help:    "Number of missed runs since the last success.",
			collect: eachSchedule(func(s health.Schedule, emit series) { emit(float64(s.Missed)) }),
		},
		{
			name: "swarmdr_schedule_runs_total", labels: []string{"schedule", "command", "result"}, counter: true, agent: true,
			help: "Number of finished runs, by result: success or failure.",
			collect: eachSchedule(func(s health.Schedule, emit series) {
				emit(float64(s.Successes), "success")
				emit(float64(s.Failed), "failure")
			}),
		},
	}
}

func eachSchedule(collect func(health.Schedule, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		for _, s := range r.Schedules {
			collect(s, emit.with(s.Name, command(s)))
		}
	}
}

func eachRun(collect func(health.Run, series)) func(*health.Report, series) {
	return eachSchedule(func(s health.Schedule, emit series) {
		if s.Last != nil {
			collect(*s.Last, emit)
		}
	})
}

// command returns a schedule's command without arguments.
func command(s health.Schedule) string {
	for _, known := range []string{"backup", "volume backup", "drill", "snapshot verify", "snapshot expire", "snapshot drain", "log verify", "store check"} {
		if s.Command == known || strings.HasPrefix(s.Command, known+" ") {
			return known
		}
	}
	return "other"
}
