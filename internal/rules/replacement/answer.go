package replacement

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Membership is how a swarm with a leader lists a node.
type Membership string

// The memberships. Only a manager with a leader knows one.
const (
	Member  Membership = "member"
	Stale   Membership = "stale" // it has the role of a manager, but no vote
	Removed Membership = "removed"
)

// Listing describes a node of the swarm. Its host remembers it, because the swarm forgets a removed node.
type Listing struct {
	IsVoter bool              `json:"voter,omitempty"`
	Labels  map[string]string `json:"labels,omitempty"`
	// Exclude is workload.Policy.Exclude.
	Exclude []string `json:"exclude,omitempty"`
}

// Removal is what a swarm still has of a removed node.
type Removal struct {
	// Successor is the host name of the node to which a recovery has given its place, or empty.
	Successor string `json:"successor,omitempty"`
	// Restored is the data that other nodes have got in its place. A worker without keys has no other evidence of that.
	Restored []RestoredData `json:"restored,omitempty"`
	// Constraints name the node's ID. Their keys are the names of services.
	Constraints map[string][]string `json:"constraints,omitempty"`
}

// RestoredData is data that a recovery has put on a node, or has verified there.
type RestoredData struct {
	workload.Data
	At       time.Time `json:"at"`
	Hostname string    `json:"hostname"`
}

// FindRestored returns the data that the successor of a removed node has got, and the data that was restored from the
// removed node's backups on any node, as for a service that may run anywhere. hostnames has the swarm's nodes by their IDs.
func FindRestored(notes []workload.RestoredMount, removedID, successorID string, hostnames map[string]string) (all []RestoredData) {
	for _, note := range notes {
		hostname, isListed := hostnames[note.NodeID]
		if isListed && (note.NodeID == successorID || note.From == removedID) {
			all = append(all, RestoredData{Data: note.Data, At: note.At, Hostname: hostname})
		}
	}
	return all
}

// Answer is what a manager of the same cluster ID knows about the host that asks, and about itself.
type Answer struct {
	Hostname   string        `json:"hostname"`
	Membership Membership    `json:"membership,omitempty"`
	Timeline   workload.Fork `json:"timeline"`
	Presence   Presence      `json:"presence"`
	// Listing is nil for a removed node, and in the answers of release 340655fe.
	Listing *Listing `json:"listing,omitempty"`
	Removal
	// Accepted and Refuted are as in Evidence.
	Accepted time.Time `json:"accepted,omitzero"`
	Refuted  []string  `json:"refuted,omitempty"`
	// Anchor is the public key of the recovery kit, which a worker learns in this way.
	Anchor       string `json:"anchor,omitempty"`
	IsRecovering bool   `json:"recovering,omitempty"`
	// Replaced is set if the manager was replaced itself.
	Replaced *Recovery `json:"replaced,omitempty"`
}

// Confirms reports whether the manager is part of the real swarm as far as it knows, and counts the host.
func (a Answer) Confirms() bool {
	return a.Membership == Member && a.Replaced == nil && !a.Presence.IsSilent()
}

func (a Answer) listsNode() bool { return a.Membership == Member || a.Membership == Stale }

func (a Answer) listsVoter() bool { return a.Listing != nil && a.Listing.IsVoter }

// awaitsHost reports whether the recovery that began the manager's timeline has kept the node for its old host.
func (a Answer) awaitsHost() bool {
	if a.Listing == nil {
		return false
	}
	at, _ := time.Parse(time.RFC3339Nano, a.Listing.Labels[successor.AwaitedLabel])
	return at.After(a.Timeline.Started)
}

// mayHaveMissed reports whether a recovery may have replaced the manager without its knowledge.
func (a Answer) mayHaveMissed(r Recovery) bool {
	_, wasSilent := a.Presence.silenceAt(r.Started)
	return wasSilent && r.Started.After(later(a.Timeline.Started, a.Accepted)) && !slices.Contains(a.Refuted, r.ID)
}
