package quorum_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func sample(minute int, term, index uint64, bytes int64) quorum.Sample {
	return quorum.Sample{At: now().Add(time.Duration(minute) * time.Minute), Term: term, Index: index, LogBytes: bytes}
}

func TestMeasure(t *testing.T) {
	for name, c := range map[string]struct {
		samples []quorum.Sample
		want    quorum.Rates
	}{
		"nothing":             {nil, quorum.Rates{}},
		"one":                 {[]quorum.Sample{sample(0, 2, 10, 100)}, quorum.Rates{}},
		"two":                 {[]quorum.Sample{sample(0, 2, 10, 100), sample(5, 4, 40, 250)}, quorum.Rates{Span: 5 * time.Minute, Terms: 2, Entries: 30, Bytes: 150}},
		"a raft snapshot":     {[]quorum.Sample{sample(0, 2, 10, 900), sample(5, 2, 40, 100), sample(6, 2, 50, 130)}, quorum.Rates{Span: 6 * time.Minute, Entries: 40, Bytes: 30}},
		"a recovery":          {[]quorum.Sample{sample(0, 9, 900, 1), sample(5, 9, 950, 2), sample(6, 2, 40, 3), sample(8, 3, 41, 3)}, quorum.Rates{Span: 2 * time.Minute, Terms: 1, Entries: 1}},
		"a clock turned back": {[]quorum.Sample{sample(50, 2, 10, 1), sample(5, 2, 20, 1), sample(6, 2, 21, 1)}, quorum.Rates{Span: time.Minute, Entries: 1}},
	} {
		if got := quorum.Measure(c.samples); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// At any sampling rate, few samples are kept. They span an hour, and count every term and entry in it.
func TestKeepIsBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var kept, all []quorum.Sample
		s := quorum.Sample{At: now(), Term: 1}
		for range rapid.IntRange(1, 400).Draw(t, "looks") {
			s.At = s.At.Add(time.Duration(rapid.IntRange(1, 90).Draw(t, "seconds")) * time.Second)
			s.Term += uint64(rapid.IntRange(0, 1).Draw(t, "terms"))
			s.Index += uint64(rapid.IntRange(0, 9).Draw(t, "entries"))
			kept, all = quorum.AddSample(kept, s), append(all, s)
		}
		if len(kept) > 125 {
			t.Fatalf("%d samples", len(kept))
		}
		r, first := quorum.Measure(kept), kept[0]
		if want := s.Index - first.Index; r.Entries != want {
			t.Fatalf("%d entries, want %d", r.Entries, want)
		}
		if r.Span != s.At.Sub(first.At) || s.At.Sub(all[0].At) > quorum.RateWindow && r.Span < quorum.RateWindow {
			t.Fatalf("span %v of %v", r.Span, s.At.Sub(all[0].At))
		}
	})
}

func TestKeepDropsWhatIsNotKnown(t *testing.T) {
	if got := quorum.AddSample(nil, quorum.Sample{At: now()}); len(got) != 0 {
		t.Errorf("kept %v", got)
	}
}
