package metrics

import "github.com/swarmdr/swarmdr/internal/cluster/health"

func dataMetrics() []metric {
	labels := []string{"service", "node_id", "hostname"}
	return []metric{
		{
			name: "swarmdr_service_protection", labels: []string{"service", "state"},
			help: "1 for each service, with the verdict of `swarmdr status` on whether it would return after the loss of all hosts: protected, excluded, unknown or unprotected.",
			collect: func(r *health.Report, emit series) {
				for _, v := range r.Protection() {
					emit(1, v.Service, v.State)
				}
			},
		},
		{
			name: "swarmdr_data_backup_timestamp_seconds", labels: labels,
			help:    "Start time of the newest backup of a service's data on a node. Absent if none is known.",
			collect: eachDataBackup(func(b health.DataBackup, emit series) { emitTime(emit, b.At) }),
		},
		{
			name: "swarmdr_data_backup_missing_mounts", labels: labels,
			help: "Number of mounts that the labels request a backup of and the newest backup lacks. Absent for a service without such labels.",
			collect: eachDataBackup(func(b health.DataBackup, emit series) {
				if b.Requested && !b.Unknown {
					emit(float64(len(b.Missing)))
				}
			}),
		},
		{
			name: "swarmdr_data_backup_excluded_mounts", labels: labels,
			help:    "Number of local volumes and bind mounts for which no backup is requested.",
			collect: eachDataBackup(func(b health.DataBackup, emit series) { emit(float64(len(b.Excluded))) }),
		},
	}
}

func eachDataBackup(collect func(health.DataBackup, series)) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		for _, b := range r.Data.All() {
			collect(b, emit.with(b.Service, b.NodeID, b.Hostname))
		}
	}
}
