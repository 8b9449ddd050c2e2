package workload

import (
	"testing"
	"time"
)

func TestCompareRecords(t *testing.T) {
	at := func(seconds ...int64) (all []time.Time) {
		for _, s := range seconds {
			all = append(all, time.Unix(s, 0))
		}
		return all
	}
	for name, c := range map[string]struct {
		countedBy string
		found     RecordListing
		want      int
	}{
		"nothing lost":                  {"", RecordListing{Starts: at(1, 2, 3)}, 0},
		"all lost":                      {"", RecordListing{}, 3},
		"the newest lost":               {"", RecordListing{Starts: at(1, 2)}, 1},
		"a new store":                   {"", RecordListing{Store: "new"}, 0},
		"a new server":                  {"", RecordListing{Endpoint: "new"}, 0},
		"a recovery":                    {"", RecordListing{Timeline: "next", Starts: at(3)}, 0},
		"retention of an uncounted run": {"", RecordListing{Starts: at(3, 4)}, 0},
		"own directory":                 {"m1", RecordListing{Manager: "m1"}, 3},
		"another manager's directory":   {"m1", RecordListing{Manager: "m2", Starts: at(0)}, 0},
		"shared directory":              {"m1", RecordListing{Manager: "m2", Starts: at(3)}, 2},
	} {
		var runs Runs
		whole := RecordListing{Manager: c.countedBy, Starts: at(1, 2, 3)}
		runs.CountRecords(whole, true)
		for range 2 {
			if got := runs.CompareRecords(c.found, time.Now()); got != c.want || len(runs.Losses) != min(c.want, 1) {
				t.Errorf("%s: %d are missing, want %d: %+v", name, got, c.want, runs.Losses)
			}
		}
		if runs.CompareRecords(whole, time.Now()); len(runs.Losses) > 0 {
			t.Errorf("%s: the loss lasts after the records are back", name)
		}
	}
}
