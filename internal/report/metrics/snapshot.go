package metrics

import "github.com/swarmdr/swarmdr/internal/cluster/health"

func snapshotMetrics() []metric {
	each := []string{"node_id", "hostname", "mode"}
	return []metric{
		{
			name:    "swarmdr_store_listed_timestamp_seconds",
			help:    "When the stores were last listed.",
			collect: func(r *health.Report, emit series) { emitTime(emit, r.SnapshotsAt) },
		},
		{
			name: "swarmdr_store_readable",
			help: "1 if the last listing of every store succeeded. Nothing before the first.",
			collect: func(r *health.Report, emit series) {
				if !r.SnapshotsAt.IsZero() || r.SnapshotsError != "" {
					emit(boolValue(r.SnapshotsError == ""))
				}
			},
		},
		{
			name: "swarmdr_snapshot_timestamp_seconds", labels: each,
			help:    "When the newest snapshot of a manager in any store was made. Snapshots of other timelines do not count.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) { emitTime(emit, s.At) }),
		},
		{
			name: "swarmdr_snapshot_bytes", labels: each,
			help:    "Size of that snapshot, sealed.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) { emit(float64(s.Bytes)) }),
		},
		{
			name: "swarmdr_snapshot_proven", labels: each,
			help: "1 if that snapshot was replayed and read back, 0 if a later verification found it bad.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) {
				if s.Proof == "proven" || s.IsBad() {
					emit(boolValue(s.Proof == "proven"))
				}
			}),
		},
		{
			name: "swarmdr_snapshot_engine_down_seconds", labels: each,
			help:    "How long the engine was down for that snapshot.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) { emit(float64(s.DownMS) / 1000) }),
		},
		{
			name:    "swarmdr_spool_snapshots",
			help:    "Snapshots that wait on this machine for a store that does not take them. Nothing without a spool.",
			collect: ofSpool(func(s health.Spool, emit series) { emit(float64(s.Snapshots)) }),
		},
		{
			name:    "swarmdr_spool_bytes",
			help:    "Size of the snapshots that wait.",
			collect: ofSpool(func(s health.Spool, emit series) { emit(float64(s.Bytes)) }),
		},
	}
}

// eachSnapshot uses only the newest of each manager and mode.
func eachSnapshot(collect func(health.Snapshot, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		newest := map[[2]string]health.Snapshot{}
		for _, s := range r.Snapshots {
			of := [2]string{s.NodeID, s.Mode}
			if before, ok := newest[of]; !ok || s.At.After(before.At) {
				newest[of] = s
			}
		}
		for _, s := range r.Snapshots {
			if s == newest[[2]string{s.NodeID, s.Mode}] {
				collect(s, emit.with(s.NodeID, s.Hostname, s.Mode))
			}
		}
	}
}

func ofSpool(collect func(health.Spool, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		if r.Spool != nil {
			collect(*r.Spool, emit)
		}
	}
}

func drillMetrics() []metric {
	return []metric{
		{
			name: "swarmdr_drill_timestamp_seconds", agent: true,
			help:    "When a recovery was last rehearsed. Nothing if it never was.",
			collect: ofDrill(func(d health.Drill, emit series) { emitTime(emit, d.At) }),
		},
		{
			name: "swarmdr_drill_info", agent: true, labels: []string{"host"},
			help: "1, with the host that ran that rehearsal. Nothing unless its report comes from a store.",
			collect: ofDrill(func(d health.Drill, emit series) {
				if d.Host != "" {
					emit(1, d.Host)
				}
			}),
		},
		{
			name: "swarmdr_drill_succeeded", agent: true,
			help:    "1 if that rehearsal brought back all that the snapshot holds.",
			collect: ofDrill(func(d health.Drill, emit series) { emit(boolValue(d.OK)) }),
		},
		{
			name: "swarmdr_drill_duration_seconds", agent: true,
			help:    "How long that rehearsal took.",
			collect: ofDrill(func(d health.Drill, emit series) { emit(d.Took.Seconds()) }),
		},
		{
			name: "swarmdr_drill_recovery_seconds", agent: true,
			help: "How long a recovery takes by the last rehearsal that succeeded. Nothing if none did.",
			collect: ofDrill(func(d health.Drill, emit series) {
				if good := d.Good(); good != nil && good.Recovery > 0 {
					emit(good.Recovery.Seconds())
				}
			}),
		},
		{
			name: "swarmdr_drill_last_success_timestamp_seconds", agent: true,
			help: "When a rehearsal last succeeded. Nothing if none did.",
			collect: ofDrill(func(d health.Drill, emit series) {
				if good := d.Good(); good != nil {
					emitTime(emit, good.At)
				}
			}),
		},
		{
			name: "swarmdr_drill_phase_seconds", agent: true, labels: []string{"phase"},
			help: "How long each part of that rehearsal took.",
			collect: ofDrill(func(d health.Drill, emit series) {
				for _, p := range d.Phases {
					emit(p.Took.Seconds(), p.Name)
				}
			}),
		},
		{
			name: "swarmdr_lease_held", agent: true,
			help: "1 while somebody may stop managers. Nothing while the API does not answer: the swarm stores the lease.",
			collect: func(r *health.Report, emit series) {
				if r.Lease != nil || r.Quorum.Source == "api" {
					emit(boolValue(r.Lease != nil))
				}
			},
		},
		{
			name: "swarmdr_lease_expiry_timestamp_seconds", agent: true,
			help: "When the lease ends if its holder does not renew it. Nothing while nobody holds it.",
			collect: func(r *health.Report, emit series) {
				if r.Lease != nil {
					emitTime(emit, r.Lease.Expires)
				}
			},
		},
	}
}

func ofDrill(collect func(health.Drill, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		if r.Drill != nil {
			collect(*r.Drill, emit)
		}
	}
}
