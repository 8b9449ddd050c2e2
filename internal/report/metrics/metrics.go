// Package metrics exports a health.Report to Prometheus.
//
// The agent serves [Handler]; [Text] is for node_exporter's textfile collector. Unknown
// values are left out, never exported as 0. A time of 0 means never. The names are stable;
// docs/metrics.md lists them.
package metrics

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

type metric struct {
	name, help string
	labels     []string
	counter    bool
	agent      bool // only an agent has the data
	collect    func(r *health.Report, emit series)
}

// series emits one value with its label values.
type series func(value float64, labels ...string)

// with prepends label values.
func (s series) with(first ...string) series {
	return func(value float64, labels ...string) { s(value, slices.Concat(first, labels)...) }
}

// metrics returns all metrics, in the order of the document.
func metrics() []metric {
	var all []metric
	for _, group := range groups() {
		all = append(all, group.metrics...)
	}
	return all
}

type group struct {
	title   string
	metrics []metric
}

func groups() []group {
	return []group{
		{"Report", reportMetrics()},
		{"Quorum", quorumMetrics()},
		{"All managers, as seen from this one", memberMetrics()},
		{"This manager", localMetrics()},
		{"Raft log and disk of this manager", diskMetrics()},
		{"Schedules", scheduleMetrics()},
		{"Snapshots", snapshotMetrics()},
		{"Service data", dataMetrics()},
		{"Log shipping", shippingMetrics()},
		{"Drill and lease", drillMetrics()},
		{"Autopilot", autopilotMetrics()},
	}
}

func reportMetrics() []metric {
	return []metric{
		{
			name:    "swarmdr_report_timestamp_seconds",
			help:    "Time of the report that all other metrics come from. It stops advancing if the agent hangs.",
			collect: func(r *health.Report, emit series) { emitTime(emit, r.At) },
		},
		{
			name: "swarmdr_finding", labels: []string{"code", "severity", "subject"},
			help: "1 for each finding, as `swarmdr status` reports it. The subject is a host name, a service name, or empty. At most " + strconv.Itoa(maxSeries) + ".",
			collect: func(r *health.Report, emit series) {
				for _, f := range r.Problems() {
					emit(1, f.Code, f.Status.String(), f.Subject)
				}
			},
		},
	}
}

func (m metric) kind() prometheus.ValueType {
	if m.counter {
		return prometheus.CounterValue
	}
	return prometheus.GaugeValue
}
