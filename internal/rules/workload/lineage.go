package workload

import (
	"encoding/json"
	"slices"
	"time"
)

const (
	// InitialTimeline and timelineLabel are as in package snapshot.
	InitialTimeline = "initial"
	timelineLabel   = "swarmdr.timeline"
	// UnknownTimeline is the timeline of a swarm whose label cannot be read.
	UnknownTimeline = "unknown"
)

// Fork is the beginning of a timeline.
type Fork struct {
	ID string `json:"id"`
	// Started is zero for InitialTimeline and UnknownTimeline.
	Started time.Time `json:"started,omitzero"`
	// Legacy means that the recovery was made by a release whose backups of volumes name no timeline.
	Legacy bool `json:"legacy,omitempty"`
}

// Lineage is InitialTimeline, followed by the timeline of each recovery that has led to a swarm.
type Lineage []Fork

// ParseLineage reads the lineage from the labels of the cluster object. It returns nil if the swarm was never
// recovered.
func ParseLineage(labels map[string]string) Lineage {
	text, isSet := labels[timelineLabel]
	if !isSet {
		return nil
	}
	var label struct {
		Fork
		Recovery  string  `json:"recovery"`
		Ancestors Lineage `json:"ancestors"`
	}
	l := Lineage{{ID: InitialTimeline}}
	if json.Unmarshal([]byte(text), &label) != nil || label.ID == "" || label.Started.IsZero() {
		return append(l, Fork{ID: UnknownTimeline})
	}
	if len(label.Ancestors) > 0 {
		return append(label.Ancestors, label.Fork)
	}
	if label.Recovery != "" { // the label does not show when that timeline began
		l = append(l, Fork{ID: label.Recovery, Started: label.Started, Legacy: true})
	}
	return append(l, Fork{ID: label.ID, Started: label.Started, Legacy: true})
}

// OrInitial returns the lineage of a swarm that was never recovered in place of nil.
func (l Lineage) OrInitial() Lineage {
	if len(l) == 0 {
		return Lineage{{ID: InitialTimeline}}
	}
	return l
}

// Own returns the swarm's present timeline.
func (l Lineage) Own() Fork {
	l = l.OrInitial()
	return l[len(l)-1]
}

// Index returns the position of a timeline, or -1.
func (l Lineage) Index(id string) int {
	return slices.IndexFunc(l, func(f Fork) bool { return f.ID == id })
}

// Contains reports whether something that happened in a timeline is part of the swarm's past.
func (l Lineage) Contains(id string, at time.Time) bool {
	i := l.Index(id)
	if i < 0 {
		return false
	}
	if i == len(l)-1 {
		return true
	}
	left := l[i+1].Started
	return left.IsZero() || !at.After(left)
}

// Lineage returns the timelines of the swarm. It is never empty.
func (m *Model) Lineage() Lineage { return m.lineage.OrInitial() }
