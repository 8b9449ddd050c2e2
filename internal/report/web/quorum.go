package web

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

const maxZones = 40

func (c clock) facts(r *health.Report) []fact {
	q := r.Quorum
	facts := []fact{
		{"Votes", []line{{Text: votes(q)}}},
		{"Needed", []line{{Text: fmt.Sprintf("%d for a majority", q.Majority)}}},
		{"You can lose", []line{mayFail(q)}},
		{"Leader", []line{leader(q)}},
		{"Workers", []line{workers(q)}},
		{"Source", []line{source(q.Source), {Text: "checked", When: c.when(q.At), Quiet: true}}},
	}
	if q.Rates.Span > 0 {
		facts = append(facts, fact{"Last " + units.Age(q.Rates.Span), []line{{Text: fmt.Sprintf("%s, %.1f entries/s, %s of log", count(int(q.Rates.LeaderChanges), "leader change"), q.Rates.EntriesPerSecond(), units.Size(q.Rates.Bytes))}}})
	}
	return facts
}

func workers(q health.Quorum) line {
	if q.Source != "api" {
		return line{Text: "unknown", Quiet: true}
	}
	return line{Text: fmt.Sprintf("%d ready", q.Workers)}
}

func votes(q health.Quorum) string {
	parts := []string{fmt.Sprintf("%d of %d reachable", q.Reachable, q.Voters)}
	if gone := q.Voters - q.Reachable - q.Unchecked; gone > 0 {
		parts = append(parts, fmt.Sprintf("%d unreachable", gone))
	}
	if q.Unchecked > 0 {
		parts = append(parts, fmt.Sprintf("%d not checked", q.Unchecked))
	}
	return strings.Join(parts, ", ")
}

func mayFail(q health.Quorum) line {
	switch {
	case q.Voters == 0:
		return line{Grade: unknown, Text: "unknown"}
	case !q.HasQuorum && q.Reachable+q.Unchecked >= q.Majority:
		return line{Grade: unknown, Text: "too few managers were checked"}
	case !q.HasQuorum:
		return line{Grade: critical, Text: "none: no quorum is reachable"}
	case q.SingleManager:
		return line{Text: "none: one manager is intended"}
	case q.MayFail == 0:
		return line{Grade: warning, Text: "none"}
	default:
		return line{Text: count(q.MayFail, "manager")}
	}
}

func leader(q health.Quorum) line {
	for _, m := range q.Managers {
		if m.Leader {
			return line{Text: hostOf(m)}
		}
	}
	if q.Source == "api" {
		return line{Grade: critical, Text: "none"}
	}
	return line{Grade: unknown, Text: "unknown"}
}

func source(s string) line {
	switch s {
	case "api":
		return line{Text: "the Docker API"}
	case "log":
		return line{Grade: warning, Text: "the raft log on disk, because the Docker API is unavailable"}
	default:
		return line{Grade: unknown, Text: "none yet"}
	}
}

func zones(q health.Quorum) []line {
	var lines []line
	for i, z := range q.Zones {
		if i == maxZones {
			return append(lines, line{Text: "and " + count(len(q.Zones)-i, "more zone"), Quiet: true})
		}
		l := line{Grade: ok, Text: fmt.Sprintf("without %s: %d of %d left, quorum kept", name(z.Name), z.LeftNow, q.Voters)}
		if !z.HoldsNow {
			l.Grade, l.Text = warning, fmt.Sprintf("without %s: %d of %d left, no quorum", name(z.Name), z.LeftNow, q.Voters)
		}
		lines = append(lines, l)
	}
	return lines
}

// nameOf returns a manager's name, or its node ID if it is unknown.
func nameOf(q health.Quorum, nodeID string) string {
	for _, m := range q.Managers {
		if m.NodeID == nodeID {
			return hostOf(m)
		}
	}
	return name(nodeID)
}

func hostOf(m health.Member) string { return name(cmp.Or(m.Hostname, m.NodeID)) }
