package metrics

import (
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

func autopilotMetrics() []metric {
	return []metric{
		{
			name: "swarmdr_autopilot_acts", agent: true,
			help:    "1 in act mode, 0 in advise mode. Absent without an autopilot.",
			collect: ofAutopilot(func(s *membership.Status, emit series) { emit(boolValue(s.Policy.Act)) }),
		},
		{
			name: "swarmdr_autopilot_paused", agent: true,
			help:    "1 while the autopilot is paused.",
			collect: ofAutopilot(func(s *membership.Status, emit series) { emit(boolValue(s.Journal.Pause.Active(s.At))) }),
		},
		{
			name: "swarmdr_autopilot_spares", labels: []string{"state"}, agent: true,
			help: "Number of spares by state: fit (eligible) or unfit (ineligible). Absent while the Docker API is unavailable.",
			collect: ofAutopilot(func(s *membership.Status, emit series) {
				if eligible, ineligible := s.Spares(); len(s.Members) > 0 {
					emit(float64(eligible), "fit")
					emit(float64(ineligible), "unfit")
				}
			}),
		},
		{
			name: "swarmdr_autopilot_steps_total", labels: []string{"step"}, counter: true, agent: true,
			help: "Number of completed autopilot steps in this swarm, by any manager.",
			collect: ofAutopilot(func(s *membership.Status, emit series) {
				for _, kind := range membership.Kinds() {
					if len(s.Members) > 0 { // a 0 for unknown would look like a reset
						emit(float64(s.Journal.Done[kind]), string(kind))
					}
				}
			}),
		},
		{
			name: "swarmdr_autopilot_failed_steps_total", counter: true, agent: true,
			help: "Number of failed autopilot steps in this swarm.",
			collect: ofAutopilot(func(s *membership.Status, emit series) {
				if len(s.Members) > 0 {
					emit(float64(s.Journal.Failed))
				}
			}),
		},
	}
}

func ofAutopilot(collect func(*membership.Status, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		if r.Autopilot != nil {
			collect(r.Autopilot, emit)
		}
	}
}
