package pitr

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/pkg/delta"
)

func TestEstimate(t *testing.T) {
	end := time.Date(2020, 1, 31, 0, 0, 0, 0, time.UTC)
	month := []delta.Span{{First: 1, Last: 30_000_000, From: end.AddDate(0, 0, -30), Until: end, Size: 3000 << 20}}
	got := estimate(month, delta.PointInTime{Time: end.AddDate(0, 0, -20)}, delta.PointInTime{})
	if !strings.Contains(got, " 20000000 shipped entries takes about ") || !strings.Contains(got, " 2000 MiB") {
		t.Errorf("20 days: %q", got)
	}
	if got := estimate(month, delta.PointInTime{Index: 1000}, delta.PointInTime{Index: 2000}); got != "" {
		t.Errorf("1000 entries: %q", got)
	}
}
