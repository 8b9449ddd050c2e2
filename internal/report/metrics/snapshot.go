package metrics

import "github.com/swarmdr/swarmdr/internal/cluster/health"

func snapshotMetrics() []metric {
	each := []string{"node_id", "hostname", "mode"}
	return []metric{
		{
			name:    "swarmdr_store_listed_timestamp_seconds",
			help:    "Time of the last listing of the stores.",
			collect: func(r *health.Report, emit series) { emitTime(emit, r.SnapshotsAt) },
		},
		{
			name: "swarmdr_store_readable",
			help: "1 if the last listing of every store succeeded. Absent before the first listing.",
			collect: func(r *health.Report, emit series) {
				if !r.SnapshotsAt.IsZero() || r.SnapshotsError != "" {
					emit(boolValue(r.SnapshotsError == ""))
				}
			},
		},
		{
			name: "swarmdr_snapshot_timestamp_seconds", labels: each,
			help:    "Creation time of a manager's newest snapshot in any store. Snapshots of other timelines do not count.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) { emitTime(emit, s.At) }),
		},
		{
			name: "swarmdr_snapshot_bytes", labels: each,
			help:    "Encrypted size of a manager's newest snapshot.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) { emit(float64(s.Bytes)) }),
		},
		{
			name: "swarmdr_snapshot_proven", labels: each,
			help: "1 if a manager's newest snapshot was replayed and read back, 0 if a later verification failed.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) {
				if s.Proof == "proven" || s.IsBad() {
					emit(boolValue(s.Proof == "proven"))
				}
			}),
		},
		{
			name: "swarmdr_snapshot_engine_down_seconds", labels: each,
			help:    "Downtime of dockerd for a manager's newest snapshot.",
			collect: eachSnapshot(func(s health.Snapshot, emit series) { emit(float64(s.DownMS) / 1000) }),
		},
		{
			name:    "swarmdr_spool_snapshots",
			help:    "Number of snapshots waiting in this host's spool for upload. Absent without a spool.",
			collect: ofSpool(func(s health.Spool, emit series) { emit(float64(s.Snapshots)) }),
		},
		{
			name:    "swarmdr_spool_bytes",
			help:    "Size of the snapshots in the spool.",
			collect: ofSpool(func(s health.Spool, emit series) { emit(float64(s.Bytes)) }),
		},
	}
}

// eachSnapshot uses only the newest snapshot of each manager and mode.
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
			help:    "Time of the last drill. Absent before the first drill.",
			collect: ofDrill(func(d health.Drill, emit series) { emitTime(emit, d.At) }),
		},
		{
			name: "swarmdr_drill_info", agent: true, labels: []string{"host"},
			help: "1, with the host that ran the last drill. Absent unless the drill's report comes from a store.",
			collect: ofDrill(func(d health.Drill, emit series) {
				if d.Host != "" {
					emit(1, d.Host)
				}
			}),
		},
		{
			name: "swarmdr_drill_succeeded", agent: true,
			help:    "1 if the last drill restored everything in the snapshot.",
			collect: ofDrill(func(d health.Drill, emit series) { emit(boolValue(d.OK)) }),
		},
		{
			name: "swarmdr_drill_duration_seconds", agent: true,
			help:    "Duration of the last drill.",
			collect: ofDrill(func(d health.Drill, emit series) { emit(d.Took.Seconds()) }),
		},
		{
			name: "swarmdr_drill_recovery_seconds", agent: true,
			help: "Recovery time measured by the last successful drill. Absent if none has succeeded.",
			collect: ofDrill(func(d health.Drill, emit series) {
				if good := d.Good(); good != nil && good.Recovery > 0 {
					emit(good.Recovery.Seconds())
				}
			}),
		},
		{
			name: "swarmdr_drill_last_success_timestamp_seconds", agent: true,
			help: "Time of the last successful drill. Absent if none has succeeded.",
			collect: ofDrill(func(d health.Drill, emit series) {
				if good := d.Good(); good != nil {
					emitTime(emit, good.At)
				}
			}),
		},
		{
			name: "swarmdr_drill_phase_seconds", agent: true, labels: []string{"phase"},
			help: "Duration of each phase of the last drill.",
			collect: ofDrill(func(d health.Drill, emit series) {
				for _, p := range d.Phases {
					emit(p.Took.Seconds(), p.Name)
				}
			}),
		},
		{
			name: "swarmdr_lease_held", agent: true,
			help: "1 while an operation holds the lease to stop managers. Absent while the Docker API is unavailable, because the lease is stored in the swarm.",
			collect: func(r *health.Report, emit series) {
				if r.Lease != nil || r.Quorum.Source == "api" {
					emit(boolValue(r.Lease != nil))
				}
			},
		},
		{
			name: "swarmdr_lease_expiry_timestamp_seconds", agent: true,
			help: "Expiry time of the lease unless its holder renews it. Absent while the lease is free.",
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
