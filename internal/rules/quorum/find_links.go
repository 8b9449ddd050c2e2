package quorum

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func (v View) findLinks(f *Findings) {
	for i := range v.Voters {
		for j := range v.Voters {
			if a, b := &v.Voters[i], &v.Voters[j]; i != j && b.Reach == Reachable && a.sees(b) == Unreachable {
				findLink(f, a, b, i < j)
			}
		}
	}
	for _, b := range v.Voters {
		if b.Reach == Reachable && !v.changedWithin(overlayTimeout, b.returnedAt()) {
			v.findPorts(f, b)
		}
	}
}

// findLink reports a broken link from a to b. One that is broken both ways is reported only
// if first is true.
func findLink(f *Findings, a, b *Voter, first bool) {
	back := b.sees(a)
	switch {
	case back == Reachable:
		f.Add(StatusWarning, CodeOneWay, a.name(), "%s cannot reach %s, although %s can reach %s", a.name(), b.name(), b.name(), a.name())
	case back == Unreachable && a.Reach == Reachable:
		if first {
			f.Add(StatusWarning, CodeCut, a.name(), "%s and %s cannot reach each other", a.name(), b.name())
		}
	default:
		f.Add(StatusWarning, CodeCut, a.name(), "%s cannot reach %s, although other managers can", a.name(), b.name())
	}
}

// linkFacts returns what the agent of m has reported, or nil.
func (m *Voter) linkFacts() *Facts { return cmp.Or(m.Facts, m.PeerFacts) }

func (m *Voter) sees(other *Voter) Reach {
	own := m.linkFacts()
	theirs := other.linkFacts()
	if own == nil || (theirs != nil && (theirs.Locked || theirs.Stopped)) {
		return Unknown
	}
	if own.SeenAt.Before(other.returnedAt()) {
		return Unknown // the probe is older than the other's return
	}
	return own.Sees[other.ID]
}

// returnedAt returns the latest time at which m may have come back.
func (m *Voter) returnedAt() time.Time {
	if f := m.linkFacts(); f != nil && f.UpSince.After(m.Changed) {
		return f.UpSince
	}
	return m.Changed
}

// findPorts reports the ports of b that others find closed. findLink covers raft's port.
func (v View) findPorts(f *Findings, b Voter) {
	blocked := map[string][]string{}
	for _, a := range v.Voters {
		if a.ID == b.ID || a.Facts == nil || a.sees(&b) != Reachable {
			continue
		}
		for _, port := range a.Facts.Closed[b.ID] {
			blocked[port] = append(blocked[port], a.name())
		}
	}
	for _, port := range slices.Sorted(maps.Keys(blocked)) {
		f.Add(StatusWarning, CodePort, b.name(), "port %s of %s is closed to %s", port, b.name(), words.List(blocked[port]))
	}
}
