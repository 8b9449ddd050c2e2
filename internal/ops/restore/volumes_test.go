package restore

import (
	"testing"
	"time"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestDataPoint(t *testing.T) {
	created := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name     string
		at, want time.Time
	}{
		{name: snapshot.Latest},
		{name: "cluster/node/20260101T000000.000Z", want: created},
		{name: snapshot.Latest, at: created.Add(time.Hour), want: created.Add(time.Hour)},
	} {
		var o Options
		o.Snapshot.Name, o.Snapshot.At.Time = c.name, c.at
		if got := o.DataPoint(&recovery.Evidence{Snapshot: &recovery.Fetched{Created: created}}); !got.Equal(c.want) {
			t.Errorf("%s at %v: got %v, want %v", c.name, c.at, got, c.want)
		}
	}
}
