package web

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func TestFormat(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	c := clock{now}
	for got, want := range map[string]string{
		c.ago(now):                             "now",
		c.ago(now.Add(-time.Second)):           "1 s ago",
		c.ago(now.Add(90 * time.Second)):       "in 90 s",
		units.Age(3 * time.Minute):             "3 min",
		units.Age(47 * time.Hour):              "47 h",
		units.Age(48 * time.Hour):              "2 days",
		units.Age(1000 * 24 * time.Hour):       "2 years",
		units.Latency(1500 * time.Microsecond): "1.5 ms",
		units.Latency(2140 * time.Millisecond): "2.1 s",
		units.Latency(94 * time.Second):        "94 s",
		units.Size(0):                          "0 B",
		units.Size(999):                        "999 B",
		units.Size(14_200_000):                 "14.2 MB",
		units.Size(math.MaxInt64):              "9223372 TB",
		name("a\u202eb\n" + "c\x00"):           "a b c ",
		clean("äöü", 2):                        "äö…",
		clean("\xff", 5):                       "\ufffd",
		shortenName("manager-12", 10):          "manager-12",
		shortenName("manager-eu-12", 9):        "mana…u-12",
		count(1, "task"):                       "1 task",
		count(0, "task"):                       "0 tasks",
		c.when(time.Time{}).ISO:                "",
		c.when(now.Local()).Text:               "2026-01-02 03:04:05 UTC",
		c.until(now.Add(-1)):                   "expired",
		sentence("no more"):                    "No more.",
		gradeOf("anything else"):               unknown,
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestStale(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		report, seen time.Duration
		stale        bool
	}{
		{0, 0, false}, {-staleAfter, -staleAfter, false}, {-staleAfter - 1, 0, true}, {0, -staleAfter - 1, true},
		{time.Second, 0, false}, {staleAfter + 1, 0, true},
	} {
		r := &health.Report{At: now.Add(c.report), Quorum: health.Quorum{At: now.Add(c.seen)}}
		if got := (clock{now}).stale(r); (got != "") != c.stale {
			t.Errorf("%v: %q", c, got)
		}
	}
	if (clock{now}).stale(&health.Report{}) == "" {
		t.Error("a report without a time is not stale")
	}
}

// TestDraw draws swarms of all sizes and zone layouts. Nothing may lie outside the drawing, and each
// manager is drawn once.
func TestDraw(t *testing.T) {
	for n := range maxNodes + 2 {
		for zones := range 4 {
			q := health.Quorum{Voters: n, Majority: n/2 + 1}
			for i := range n {
				m := health.Member{NodeID: fmt.Sprint("id", i), Reach: []string{"reachable", "unreachable", ""}[i%3]}
				if zones > 0 {
					m.Zone = fmt.Sprint(i % zones)
				}
				q.Managers = append(q.Managers, m)
			}
			wantDrawn(t, draw(q), q, zones)
		}
	}
}

func wantDrawn(t *testing.T, r ring, q health.Quorum, zones int) {
	t.Helper()
	n := len(q.Managers)
	if r.Hidden != (n == 0 || n > maxNodes) || !strings.Contains(r.Alt, "needed for a majority") {
		t.Errorf("%d: hidden %v: %s", n, r.Hidden, r.Alt)
	}
	if r.Hidden {
		return
	}
	if len(r.Nodes) != n || len(r.Slots) != n || len(r.Zones) != min(zones, n) || r.Line > ringWidth-barLeft {
		t.Errorf("%d in %d zones: %+v", n, zones, r)
	}
	for i, p := range r.Nodes {
		if p.X < 20 || p.X > ringWidth-20 || p.Y < 20 || p.Y > 2*ringMiddle || (p.Label != "") != (n <= maxLabels) {
			t.Errorf("%d in %d zones: node %d: %+v", n, zones, i, p)
		}
	}
	for i := 1; i < n; i++ {
		if r.Slots[i].X <= r.Slots[i-1].X || r.Slots[i].Grade == ok && r.Slots[i-1].Grade != ok {
			t.Errorf("%d: the votes are out of order: %+v", n, r.Slots)
		}
	}
}
