package metrics

import (
	"cmp"
	"runtime"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func localMetrics() []metric {
	return []metric{
		{
			name: "swarmdr_build_info", labels: []string{"version", "goversion"},
			help:    "1, with the version of swarmdr.",
			collect: func(r *health.Report, emit series) { emit(1, r.Version, runtime.Version()) },
		},
		{
			name: "swarmdr_engine_info", labels: []string{"version"},
			help: "1, with the version of Docker Engine.",
			collect: func(r *health.Report, emit series) {
				if r.Local.Engine != "" {
					emit(1, r.Local.Engine)
				}
			},
		},
		{
			name: "swarmdr_engine_state", labels: []string{"state"},
			help: "1 for dockerd's swarm state: inactive, pending, active, locked, error, or silent (unreachable).",
			collect: ofLocal(func(l health.Local, emit series) {
				emitStates(emit, cmp.Or(l.State, "silent"), "inactive", "pending", "active", "locked", "error", "silent")
			}),
		},
		{
			name:    "swarmdr_engine_held",
			help:    "1 while dockerd is kept stopped for a recovery on another manager, otherwise 0.",
			collect: ofLocal(func(l health.Local, emit series) { emit(boolValue(l.Held != nil)) }),
		},
		{
			name: "swarmdr_engine_held_timestamp_seconds",
			help: "Time since which dockerd has been kept stopped. Absent otherwise.",
			collect: ofLocal(func(l health.Local, emit series) {
				if l.Held != nil {
					emitTime(emit, l.Held.Since)
				}
			}),
		},
		{
			name: "swarmdr_cluster_info", labels: []string{"cluster_id", "node_id"},
			help: "1, with the cluster ID and this manager's node ID.",
			collect: ofLocal(func(l health.Local, emit series) {
				if l.ClusterID != "" {
					emit(1, l.ClusterID, l.NodeID)
				}
			}),
		},
		{
			name:    "swarmdr_autolock_enabled",
			help:    "1 if this manager needs the unlock key to start.",
			collect: ofLocal(func(l health.Local, emit series) { emit(boolValue(l.Autolock)) }),
		},
		{
			name: "swarmdr_unlock_key_opens",
			help: "1 if the configured unlock key unlocks this manager, 0 if not. Absent without autolock, without a key, or if the key could not be verified.",
			collect: ofLocal(func(l health.Local, emit series) {
				if l.Key == quorum.KeyOpens || l.Key == quorum.KeyWrong {
					emit(boolValue(l.Key == quorum.KeyOpens))
				}
			}),
		},
		{
			name: "swarmdr_unlock_key_escrowed",
			help: "1 if this manager has a record of an escrow of the configured unlock key, 0 if not. Escrows on other managers do not count. Absent if the key is not verified, or if there are neither escrows nor recipients.",
			collect: ofLocal(func(l health.Local, emit series) {
				if l.Escrow != "" {
					emit(boolValue(l.Escrow == quorum.EscrowKnown))
				}
			}),
		},
		{
			name: "swarmdr_certificate_expiry_timestamp_seconds", labels: []string{"certificate"},
			help: "Expiry time of this manager's certificate (node) or the swarm's CA certificate (root).",
			collect: ofLocal(func(l health.Local, emit series) {
				emitTime(emit, l.CertificateNotAfter, "node")
				emitTime(emit, l.RootNotAfter, "root")
			}),
		},
		{
			name:    "swarmdr_node_tasks",
			help:    "Number of tasks running on this manager.",
			collect: ofActive(func(l health.Local, emit series) { emit(float64(l.Tasks)) }),
		},
		{
			name:    "swarmdr_node_drained",
			help:    "1 if this manager accepts no tasks.",
			collect: ofActive(func(l health.Local, emit series) { emit(boolValue(l.Drained)) }),
		},
		{
			name: "swarmdr_peer_reachable", labels: []string{"node_id"},
			help: "1 if this manager can reach the given manager, 0 if not. Absent if unknown.",
			collect: ofLocal(func(l health.Local, emit series) {
				for id, p := range l.Peers {
					if p.Reach == "reachable" || p.Reach == "unreachable" {
						emit(boolValue(p.Reach == "reachable"), id)
					}
				}
			}),
		},
	}
}

func diskMetrics() []metric {
	return []metric{
		{
			name:    "swarmdr_raft_term",
			help:    "Term of the raft log on disk. Each election increases it.",
			collect: ofLocal(func(l health.Local, emit series) { emitKnown(emit, l.Term) }),
		},
		{
			name:    "swarmdr_raft_last_index",
			help:    "Index of the last entry in the raft log on disk.",
			collect: ofLocal(func(l health.Local, emit series) { emitKnown(emit, l.Index) }),
		},
		{
			name:    "swarmdr_raft_commit_index",
			help:    "Commit index recorded in the raft log on disk.",
			collect: ofLocal(func(l health.Local, emit series) { emitKnown(emit, l.Commit) }),
		},
		{
			name:    "swarmdr_raft_log_bytes",
			help:    "Size of the raft directory, excluding preallocated space.",
			collect: ofLocal(func(l health.Local, emit series) { emitKnown(emit, l.LogBytes) }),
		},
		{
			name: "swarmdr_raft_fsync_seconds", labels: []string{"write"},
			help: "Duration of a small write and fsync next to the raft log: the fastest and the slowest of several samples.",
			collect: ofLocal(func(l health.Local, emit series) {
				emitDuration(emit, l.FsyncMin, "fastest")
				emitDuration(emit, l.Fsync, "slowest")
			}),
		},
		{
			name:    "swarmdr_disk_free_bytes",
			help:    "Free space on the file system that contains the swarm directory.",
			collect: ofDisk(func(l health.Local, emit series) { emit(float64(l.DiskFree)) }),
		},
		{
			name:    "swarmdr_disk_size_bytes",
			help:    "Size of the file system that contains the swarm directory.",
			collect: ofDisk(func(l health.Local, emit series) { emit(float64(l.DiskSize)) }),
		},
	}
}

func ofLocal(collect func(health.Local, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		if !r.Local.At.IsZero() {
			collect(r.Local, emit)
		}
	}
}

// ofActive skips a metric unless dockerd's swarm state is active.
func ofActive(collect func(health.Local, series)) func(*health.Report, series) {
	return ofLocal(func(l health.Local, emit series) {
		if l.State == "active" {
			collect(l, emit)
		}
	})
}

// ofDisk tests the size, because 0 free bytes is a valid value.
func ofDisk(collect func(health.Local, series)) func(*health.Report, series) {
	return ofLocal(func(l health.Local, emit series) {
		if l.DiskSize > 0 {
			collect(l, emit)
		}
	})
}
