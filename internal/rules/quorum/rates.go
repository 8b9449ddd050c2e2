package quorum

import (
	"cmp"
	"slices"
	"time"
)

// RateWindow is the span over which rates are measured.
const RateWindow = time.Hour

// Sample is the position of a log at one point in time.
type Sample struct {
	At       time.Time `json:"at"`
	Term     uint64    `json:"term"`
	Index    uint64    `json:"index"`
	LogBytes int64     `json:"log_bytes"`
	// Leader is the node ID of the last leader that was seen, and LeaderChanges counts its changes. AddSample sets both.
	Leader        string `json:"leader,omitempty"`
	LeaderChanges uint64 `json:"leader_changes,omitempty"`
}

// AddSample appends s and drops the samples that RateWindow does not need. It keeps about
// one a minute, and ignores a sample without a term.
func AddSample(samples []Sample, s Sample) []Sample {
	if s.Term == 0 {
		return samples
	}
	if n := len(samples); n > 0 {
		last := samples[n-1]
		s.Leader = cmp.Or(s.Leader, last.Leader)
		s.LeaderChanges = last.LeaderChanges
		if last.Leader != "" && s.Leader != last.Leader {
			s.LeaderChanges++
		}
	}
	if n := len(samples); n >= 2 && s.At.Sub(samples[n-2].At) < time.Minute && s.At.After(samples[n-2].At) {
		samples = samples[:n-1]
	}
	samples = append(slices.Clone(samples), s)
	for len(samples) > 2 && s.At.Sub(samples[1].At) >= RateWindow {
		samples = samples[1:]
	}
	return samples
}

// Rates are how fast a log moved within Span.
type Rates struct {
	Span  time.Duration `json:"span_ns"`
	Terms uint64        `json:"terms"` // new terms
	// LeaderChanges are those that were seen. An isolated manager begins many terms without one.
	LeaderChanges uint64 `json:"leader_changes"`
	Entries       uint64 `json:"entries"`
	// Bytes counts only growth, not what a raft snapshot frees.
	Bytes int64 `json:"bytes"`
}

// EntriesPerSecond returns 0 for an empty span.
func (r Rates) EntriesPerSecond() float64 {
	if r.Span <= 0 {
		return 0
	}
	return float64(r.Entries) / r.Span.Seconds()
}

// Measure returns the rates of samples, which are oldest first. It starts over where time,
// term or index go back, as after a recovery.
func Measure(samples []Sample) Rates {
	var r Rates
	for i := 1; i < len(samples); i++ {
		a := samples[i-1]
		b := samples[i]
		if !b.At.After(a.At) || b.Term < a.Term || b.Index < a.Index {
			r = Rates{}
			continue
		}
		r.Span += b.At.Sub(a.At)
		r.Terms += b.Term - a.Term
		r.LeaderChanges += b.LeaderChanges - min(a.LeaderChanges, b.LeaderChanges)
		r.Entries += b.Index - a.Index
		r.Bytes += max(b.LogBytes-a.LogBytes, 0)
	}
	return r
}
