package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// forkWarning is how long a fork is reported once its timeline is the latest.
const forkWarning = 24 * time.Hour

// Store is what a recovery would find in one store, compared with the log of this manager.
type Store struct {
	URL string `json:"url"`
	// Timeline is this manager's timeline. It is empty if the store has no snapshot of it, or if the
	// log cannot be read.
	Timeline string `json:"timeline,omitempty"`
	// Index is the last entry that a recovery reaches, and Until the time of that write, if known.
	Index uint64    `json:"index,omitempty"`
	Until time.Time `json:"until,omitzero"`
	// Empty means that the store has no good snapshot of the cluster.
	Empty bool `json:"empty,omitempty"`
	// OnHost means that the store is a directory on this manager's disk. It is not set while another store cannot be read.
	OnHost bool `json:"on_host,omitempty"`
	// Recovered means that the store has no snapshot since the swarm was recovered.
	Recovered bool `json:"recovered,omitempty"`
	// OldKey is the fingerprint of the unlock key of the newest snapshot, if that is not the current key
	// and is not stored for the recovery kit.
	OldKey string `json:"old_key,omitempty"`
	// MissingRecipients counts the configured recipients that cannot decrypt that snapshot.
	MissingRecipients int       `json:"missing_recipients,omitempty"`
	Conflict          *Conflict `json:"conflict,omitempty"`
	Fork              *Fork     `json:"fork,omitempty"`
	// Shipping is set if the log should be shipped, and no agent reports correctly how far it is.
	Shipping *Shipping `json:"shipping,omitempty"`
}

// IsDisplaced reports whether the latest snapshot is ambiguous, or not of this manager's timeline.
func (s Store) IsDisplaced() bool {
	hasUnsettledFork := s.Fork != nil && !s.Fork.Settled
	hasDisplacingConflict := s.Conflict != nil && s.Conflict.Displaces
	return s.Recovered || hasUnsettledFork || hasDisplacingConflict
}

// Conflict is another timeline of the cluster that is live in a store.
type Conflict struct {
	Store    string `json:"store"`
	Timeline string `json:"timeline"`
	// Hostname is the host of the timeline's newest snapshot. Until is the time of its last write.
	Hostname string    `json:"hostname,omitempty"`
	Until    time.Time `json:"until"`
	// Displaces means that the latest snapshot does not belong to this swarm, or is ambiguous.
	Displaces bool `json:"displaces,omitempty"`
	// Own is the timeline of this swarm, and OwnHostname the host of its newest snapshot. They are empty
	// if the store has no such snapshot, and from older agents.
	Own         string `json:"own_timeline,omitempty"`
	OwnHostname string `json:"own_hostname,omitempty"`
}

// Fork means that the log has left a stored timeline without a recovery.
type Fork struct {
	At time.Time `json:"at"`
	// Emptied means that the log began again at index 1.
	Emptied bool `json:"emptied,omitempty"`
	// Timeline is the timeline that the log has left. Snapshot is its newest snapshot.
	Timeline string `json:"timeline"`
	Snapshot string `json:"snapshot"`
	// Settled means that the new timeline is stored, and is the latest.
	Settled bool `json:"settled,omitempty"`
}

// Worse returns the worse of two conflicts: one that displaces this swarm. Among equals, it prefers
// one that names both timelines. Either may be nil.
func (c *Conflict) Worse(other *Conflict) *Conflict {
	if c == nil || other == nil {
		return cmp.Or(c, other)
	}
	isWorse := other.Displaces && !c.Displaces
	saysMore := other.Displaces == c.Displaces && c.Own == "" && other.Own != ""
	if isWorse || saysMore {
		return other
	}
	return c
}

// findConflict makes one finding for all stores and shippers.
func (v View) findConflict(f *Findings) {
	var c *Conflict
	for _, m := range v.Voters {
		if m.Facts != nil {
			c = c.Worse(m.Facts.Conflict)
		}
	}
	for _, s := range v.Stores {
		c = c.Worse(s.Conflict)
	}
	if c == nil {
		return
	}
	one := f.Add(severity(c.Displaces), CodeConflict, "", "another swarm with this cluster ID writes to %s, as %s (last write at %s)",
		c.Store, describeTimeline(c.Timeline, c.Hostname), units.Time(c.Until))
	prefer := hotBackup
	if c.Own != "" {
		one.Explain("This swarm is " + describeTimeline(c.Own, c.OwnHostname))
		prefer = remedy.Cmd("swarmdr snapshot protect latest --timeline", c.Own, "--accept-breaks", "--reason", "real-swarm")
	}
	if !c.Displaces {
		one.Fix(remedy.Say("Stop the other swarm, or give it a store of its own"))
		return
	}
	one.Explain("`latest` is ambiguous or is not this swarm").Fix(remedy.Say("If this is the real swarm, stop the other one, and run %s", prefer))
}

func describeTimeline(id, hostname string) string {
	if hostname == "" {
		return "timeline " + id
	}
	return "timeline " + id + " on " + hostname
}

// findFork reports the first store that shows a fork.
func (v View) findFork(f *Findings) {
	for _, s := range v.Stores {
		fork := s.Fork
		if fork == nil || (fork.Settled && v.At.Sub(fork.At) > forkWarning) {
			continue
		}
		what := "the log went backwards without a recovery, as after a restored disk or VM snapshot"
		if fork.Emptied {
			what = "the log went backwards: the raft directory was lost, and dockerd started an empty swarm"
		}
		f.Add(severity(!fork.Settled), CodeBackwards, "", "%s", what).
			Explain(fmt.Sprintf("The last snapshot of the earlier history is %s (timeline %s) in %s", fork.Snapshot, fork.Timeline, s.URL)).
			Fix(remedy.Say("Recover from it if objects are missing"))
		return
	}
}

// findOutdated reports the first store that needs a new snapshot. If all are empty, there is no
// backup at all, which has its own finding.
func (v View) findOutdated(f *Findings) {
	for _, s := range v.Stores {
		var what string
		switch {
		case s.Empty && slices.ContainsFunc(v.Stores, func(other Store) bool { return !other.Empty }):
			what = s.URL + " has no good snapshot of this swarm"
		case s.Recovered:
			what = s.URL + " has no snapshot since the swarm was recovered, so `latest` is the earlier timeline"
		case s.OldKey != "":
			what = fmt.Sprintf("the newest snapshot in %s needs an earlier unlock key (%s)", s.URL, s.OldKey)
		case s.MissingRecipients > 0:
			what = fmt.Sprintf("the newest snapshot in %s is not encrypted to %s", s.URL, words.Count(s.MissingRecipients, "configured recipient", "configured recipients"))
		default:
			continue
		}
		f.Add(StatusWarning, CodeOutdated, "", "%s", what).Fix(remedy.Run(hotBackup))
		return
	}
}
