package snapshot

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/moby/swarmkit/v2/api"
)

const (
	// InitialTimeline is the ID of the history that a cluster begins with. It also contains
	// everything that was written before timelines existed.
	InitialTimeline = "initial"
	// TimelineLabel is the label that a recovery sets on the cluster object. Its value is the
	// Timeline that the recovery begins, in JSON.
	TimelineLabel = "swarmdr.timeline"

	timelineIDLength = 8
)

// Timeline is one history of a cluster. A recovery, a rewind or a restored disk begins a new
// one, in which the indexes and terms of its parent repeat. Package delta compares timelines.
type Timeline struct {
	ID string `json:"id"`
	// Parent is the timeline that shares the entries up to ForkIndex. If no recovery began this
	// timeline, the two may share further entries.
	Parent    string `json:"parent,omitempty"`
	ForkIndex uint64 `json:"fork_index,omitempty"`
	// Started is when the timeline began, or else the time of its first known write.
	Started time.Time `json:"started,omitzero"`
	// Cause is the situation of the recovery. For another fork it is empty, or delta.CauseEmptyLog.
	Cause string `json:"cause,omitempty"`
	// Recovery is the ID of the last timeline in this history that a recovery began. In the
	// TimelineLabel, it refers to the previous recovery.
	Recovery string `json:"recovery,omitempty"`
	// Follows orders the timelines: an earlier timeline without a write after this time has ended. It
	// is usually Started, or the last write of another timeline if clock skew can explain why that
	// write is later.
	Follows time.Time `json:"follows,omitzero"`
	// Original is true if the swarm was never restarted after the fork, and a copy of the swarm has
	// continued the parent.
	Original bool `json:"original,omitempty"`
}

// Committed identifies the last committed entry of a snapshot.
type Committed struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// SHA256 is the entry's digest, as in a delta. It is empty if only a raft snapshot is left. Its
	// JSON name is not sha256, which the script in docs/restore-by-hand.md would mistake for a file's
	// digest.
	SHA256 string `json:"digest,omitempty"`
	// Written is the time of the newest write up to that entry, if the log shows one.
	Written time.Time `json:"written,omitzero"`
	// Includes maps the other timelines of the same history to their last index. Two managers that
	// detect the same fork concurrently each begin a timeline.
	Includes map[string]uint64 `json:"includes,omitempty"`
}

// NewTimelineID returns a random ID.
func NewTimelineID() string { return strings.ToLower(rand.Text()[:timelineIDLength]) }

// IsTimelineID reports whether id is InitialTimeline, or has the form of a NewTimelineID.
func IsTimelineID(id string) bool {
	if id == InitialTimeline {
		return true
	}
	return len(id) == timelineIDLength && isID(id) && !strings.Contains(id, ".") && id == strings.ToLower(id)
}

// RecoveryOf returns the timeline in the TimelineLabel of a cluster. ok is false without a valid
// label, and for nil.
func RecoveryOf(cluster *api.Cluster) (t Timeline, ok bool) {
	if cluster == nil || json.Unmarshal([]byte(cluster.Spec.Annotations.Labels[TimelineLabel]), &t) != nil || t.validate() != nil {
		return Timeline{}, false
	}
	return t, true
}

// LastRecovery is RecoveryOf for the cluster in the directory.
func (p *VerifiedDir) LastRecovery() (t Timeline, ok bool) {
	cluster, _ := p.State.Cluster() // VerifyDir has read it
	return RecoveryOf(cluster)
}

func (t *Timeline) validate() error {
	if t == nil {
		return nil
	}
	hasValidID := IsTimelineID(t.ID) && t.ID != InitialTimeline
	hasValidParent := t.Parent == "" || IsTimelineID(t.Parent)
	if !hasValidID || !hasValidParent {
		return fmt.Errorf("%q with the parent %q is not a timeline", t.ID, t.Parent)
	}
	return nil
}

// TimelineID returns the ID of the snapshot's timeline.
func (m *Manifest) TimelineID() string {
	if m.Timeline == nil {
		return InitialTimeline
	}
	return m.Timeline.ID
}

// identifyByLabel is the default of BackupOptions.Identify.
func identifyByLabel(_ context.Context, dir *VerifiedDir, m *Manifest) error {
	if t, ok := dir.LastRecovery(); ok {
		t.Recovery, t.Follows, m.Timeline = t.ID, t.Started, &t
	}
	return nil
}
