package health_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
)

// BenchmarkInspect measures a repeated inspection, which reads only the log's last record.
func BenchmarkInspect(b *testing.B) {
	l := health.NewInspector(health.LocalOptions{Dir: fixture.Copy(b, fixture.Plain).Dir})
	for b.Loop() {
		if _, err := l.Inspect(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}
