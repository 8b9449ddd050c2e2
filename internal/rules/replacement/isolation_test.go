package replacement

import (
	"testing"
	"time"
)

func TestIsolation(t *testing.T) {
	alone := Reach{Voters: 3, Unreachable: 2}
	for name, c := range map[string]struct {
		hourly []Reach
		since  time.Time
	}{
		"cut off":                  {[]Reach{{3, 2, 0}, alone, alone}, hour(1)},
		"restarted during the cut": {[]Reach{alone, {}, {Voters: 3}, alone}, hour(0)},
		"reconnected":              {[]Reach{alone, {3, 1, 1}}, time.Time{}},
		"two of five":              {[]Reach{{5, 1, 3}}, hour(0)},
		"two of four":              {[]Reach{{4, 1, 2}}, hour(0)},
		"recovered alone":          {[]Reach{alone, {Voters: 1}}, time.Time{}},
	} {
		var i Isolation
		for n, r := range c.hourly {
			i = i.Observed(r, hour(n))
		}
		if !i.Since.Equal(c.since) {
			t.Errorf("%s: isolated since %v, want %v", name, i.Since, c.since)
		}
	}
}

func TestFindPartition(t *testing.T) {
	own := Position{"m3", "initial", 2, 100}
	beyond := Position{"m1", "initial", 2, 101}
	for name, c := range map[string]struct {
		Commit
		isEvidence bool
	}{
		"a later write":                    {Commit{beyond, hour(11)}, true},
		"a shorter log of a later leader":  {Commit{Position{"m1", "initial", 3, 99}, hour(11)}, true},
		"a write while this host was off":  {Commit{beyond, hour(9)}, false},
		"a clock that is seconds ahead":    {Commit{beyond, hour(10).Add(ClockMargin)}, false},
		"an entry that this host also has": {Commit{Position{"m1", "initial", 2, 100}, hour(11)}, false},
		"this host before a reset":         {Commit{Position{"m3", "initial", 2, 101}, hour(11)}, false},
		"a rehearsal":                      {Commit{Position{"m1", "second", 3, 101}, hour(11)}, false},
	} {
		if p := (Isolation{hour(10)}).FindPartition(own, []Commit{c.Commit}); (p != nil) != c.isEvidence {
			t.Errorf("%s: got %+v", name, p)
		}
		if p := (Isolation{}).FindPartition(own, []Commit{c.Commit}); p != nil {
			t.Errorf("%s: got %+v without an isolation", name, p)
		}
	}
}
