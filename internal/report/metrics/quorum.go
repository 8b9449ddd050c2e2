package metrics

import "github.com/swarmdr/swarmdr/internal/cluster/health"

func quorumMetrics() []metric {
	return []metric{
		{
			name: "swarmdr_quorum_status", labels: []string{"status"},
			help:    "1 for the current status, as `swarmdr quorum` reports it: ok, warning, critical or unknown. Critical means no quorum, no leader, or a critical finding.",
			collect: ofQuorum(func(q health.Quorum, emit series) { emitStates(emit, q.Status, "ok", "warning", "critical", "unknown") }),
		},
		{
			name: "swarmdr_quorum_source", labels: []string{"source"},
			help:    "1 for the source of the list of voters: api, or log (the raft log on disk) while the Docker API is unavailable.",
			collect: ofQuorum(func(q health.Quorum, emit series) { emitStates(emit, q.Source, "api", "log") }),
		},
		{
			name: "swarmdr_quorum_voters", labels: []string{"reach"},
			help:    "Number of voting managers by state: reachable, unreachable, or unknown (could not be checked).",
			collect: ofVoters(emitVoters),
		},
		{
			name:    "swarmdr_quorum_majority",
			help:    "Number of reachable managers that a quorum needs.",
			collect: ofVoters(func(q health.Quorum, emit series) { emit(float64(q.Majority)) }),
		},
		{
			name:    "swarmdr_quorum_margin",
			help:    "Number of further manager failures that the quorum tolerates in the worst case, given the links between managers. Negative if there is no quorum, or if too few managers could be checked.",
			collect: ofVoters(func(q health.Quorum, emit series) { emit(float64(min(q.MayFail, q.Reachable-q.Majority))) }),
		},
		{
			name: "swarmdr_quorum_leader_changes", agent: true,
			help:    "Number of changes of the leader that this agent has seen within the last hour.",
			collect: ofVoters(func(q health.Quorum, emit series) { emit(float64(q.Rates.LeaderChanges)) }),
		},
		{
			name:    "swarmdr_quorum_safe_to_stop",
			help:    "1 if the quorum survives stopping this manager. Services are not considered.",
			collect: ofVoters(func(q health.Quorum, emit series) { emit(boolValue(q.SafeToStop)) }),
		},
	}
}

// ofQuorum skips a metric before the first check.
func ofQuorum(collect func(health.Quorum, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		if r.Quorum.Status != "" {
			collect(r.Quorum, emit)
		}
	}
}

func ofVoters(collect func(health.Quorum, series)) func(*health.Report, series) {
	return ofQuorum(func(q health.Quorum, emit series) {
		if q.Voters > 0 {
			collect(q, emit)
		}
	})
}

func emitVoters(q health.Quorum, emit series) {
	unreachable := 0
	for _, m := range q.Managers {
		if m.Reach == "unreachable" {
			unreachable++
		}
	}
	emit(float64(q.Reachable), "reachable")
	emit(float64(unreachable), "unreachable")
	emit(float64(q.Voters-q.Reachable-unreachable), "unknown")
}

func memberMetrics() []metric {
	return []metric{
		{
			name: "swarmdr_manager_info", labels: []string{"node_id", "hostname", "zone"},
			help:    "1 for each voting manager.",
			collect: eachMember(func(m health.Member, emit series) { emit(1, m.NodeID, m.Hostname, m.Zone) }),
		},
		{
			name: "swarmdr_manager_reachable", labels: []string{"node_id", "hostname"},
			help: "1 if the manager is reachable, 0 if not. Absent if it could not be checked.",
			collect: eachMember(func(m health.Member, emit series) {
				if m.Reach == "reachable" || m.Reach == "unreachable" {
					emit(boolValue(m.Reach == "reachable"), m.NodeID, m.Hostname)
				}
			}),
		},
		{
			name: "swarmdr_manager_leader", labels: []string{"node_id", "hostname"},
			help: "1 for the leader. Absent while the Docker API is unavailable.",
			collect: func(r *health.Report, emit series) {
				if r.Quorum.Source == "api" {
					eachMember(func(m health.Member, emit series) { emit(boolValue(m.Leader), m.NodeID, m.Hostname) })(r, emit)
				}
			},
		},
		{
			name: "swarmdr_manager_agent_up", labels: []string{"node_id", "hostname"}, agent: true,
			help: "1 if the manager's agent is reachable, 0 if not.",
			collect: eachMember(func(m health.Member, emit series) {
				if m.Self || m.Local != nil || m.AgentError != "" {
					emit(boolValue(m.Self || m.Local != nil), m.NodeID, m.Hostname)
				}
			}),
		},
		{
			name: "swarmdr_manager_clock_skew_seconds", labels: []string{"node_id", "hostname"}, agent: true,
			help: "Lower bound of how far the manager's clock is ahead of this host's clock. Negative if it is behind. Absent if its agent is unreachable.",
			collect: eachMember(func(m health.Member, emit series) {
				if m.Local != nil && !m.Self {
					emit(m.Skew.Seconds(), m.NodeID, m.Hostname)
				}
			}),
		},
		{
			name: "swarmdr_manager_certificate_expiry_timestamp_seconds", labels: []string{"node_id", "hostname"},
			help:    "Expiry time of the certificate on the manager's port.",
			collect: eachMember(func(m health.Member, emit series) { emitTime(emit, m.CertificateNotAfter, m.NodeID, m.Hostname) }),
		},
	}
}

func eachMember(collect func(health.Member, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		for _, m := range r.Quorum.Managers {
			collect(m, emit)
		}
	}
}
