package metrics

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

const (
	maxSeries = 128 // per metric
	maxLabel  = 64  // bytes
)

// Collector is a prometheus.Collector. It is safe for concurrent use.
type Collector struct {
	report func() *health.Report
	descs  []*prometheus.Desc
	all    []metric
}

// New returns a collector that calls report at each scrape. report must be quick, and may
// return nil.
func New(report func() *health.Report) *Collector { return newCollector(report, metrics()) }

func newCollector(report func() *health.Report, all []metric) *Collector {
	c := &Collector{report: report, all: all}
	for _, m := range all {
		c.descs = append(c.descs, prometheus.NewDesc(m.name, m.help, m.labels, nil))
	}
	return c
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(descs chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		descs <- d
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	r := c.report()
	if r == nil {
		return
	}
	for i, m := range c.all {
		m.collect(r, deduplicate(func(value float64, labels []string) {
			out <- prometheus.MustNewConstMetric(c.descs[i], m.kind(), value, labels...)
		}))
	}
}

// deduplicate emits each series once, up to maxSeries. Labels come from untrusted nodes, and
// one duplicate would fail the whole scrape.
func deduplicate(collect func(value float64, labels []string)) series {
	emitted := map[string]bool{}
	return func(value float64, labels ...string) {
		clean := make([]string, len(labels))
		for i, label := range labels {
			clean[i] = cleanLabel(label)
		}
		key := strings.Join(clean, "\x00")
		if emitted[key] || len(emitted) == maxSeries {
			return
		}
		emitted[key] = true
		collect(value, clean)
	}
}

func cleanLabel(label string) string {
	if len(label) > maxLabel {
		label = label[:maxLabel]
		for !utf8.ValidString(label) && len(label) > maxLabel-utf8.UTFMax {
			label = label[:len(label)-1]
		}
	}
	return strings.ToValidUTF8(label, "\uFFFD")
}

// Handler serves the agent's metrics, including its process metrics.
func Handler(report func() *health.Report) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(New(report), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4})
}

// Text encodes an agent's report in Prometheus's text format.
func Text(r *health.Report) ([]byte, error) { return encode(r, metrics()) }

// TextWithoutAgent is Text without the metrics that need an agent.
func TextWithoutAgent(r *health.Report) ([]byte, error) {
	return encode(r, slices.DeleteFunc(metrics(), func(m metric) bool { return m.agent }))
}

// TextOfStoppedAgent is Text without the metrics that describe the present. It keeps the times
// by which alerts notice that reports, backups and drills have stopped.
func TextOfStoppedAgent(r *health.Report) ([]byte, error) {
	lasting := []string{
		"swarmdr_build_info", "swarmdr_report_timestamp_seconds", "swarmdr_backup_last_success_timestamp_seconds",
		"swarmdr_schedule_last_success_timestamp_seconds", "swarmdr_schedule_expected_interval_seconds",
	}
	return encode(r, slices.DeleteFunc(metrics(), func(m metric) bool { return !slices.Contains(lasting, m.name) }))
}

func encode(r *health.Report, emitted []metric) ([]byte, error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(newCollector(func() *health.Report { return r }, emitted))
	families, err := registry.Gather()
	if err != nil {
		return nil, fmt.Errorf("gather metrics: %v", err)
	}
	var out bytes.Buffer
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(&out, family); err != nil {
			return nil, fmt.Errorf("write metric %s: %v", family.GetName(), err)
		}
	}
	return out.Bytes(), nil
}
