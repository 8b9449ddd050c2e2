package rpc

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/swarmdr/swarmdr/pkg/delta"
)

// ShippingStatus is what a shipper reports to its peers and its agent. It contains no secret.
type ShippingStatus struct {
	NodeID string        `json:"node_id"`
	Leader bool          `json:"leader"`
	Every  time.Duration `json:"every_ns"`
	// Last and Leadership are the index and the term of the last entry of its log.
	Last       uint64          `json:"last"`
	Leadership uint64          `json:"leadership"`
	Stores     []ShippingStore `json:"stores"`
	// Error explains why the shipper cannot read the log. Each store has that error too.
	Error string `json:"error,omitempty"`
}

// ShippingStore is the part of a ShippingStatus about one store.
type ShippingStore struct {
	ID  string `json:"id"`
	URL string `json:"url"`
	// Active is false for a standby.
	Active bool `json:"active"`
	// Position is nil unless it is known and a recovery can reach it.
	Position *ShippingPosition `json:"position,omitempty"`
	// Unshipped is the age of the oldest write that the store lacks, or 0 if there is none.
	Unshipped time.Duration `json:"unshipped_ns"`
	Error     string        `json:"error,omitempty"`
	// Unverified means that Error comes from the audit, so Position may not be recoverable.
	Unverified bool `json:"unverified,omitempty"`
	// Timeline is the ID of the timeline of Position. Older agents know only the initial one.
	Timeline string `json:"timeline,omitempty"`
	// Conflict is set only by the active shipper.
	Conflict *TimelineConflict `json:"conflict,omitempty"`
}

// TimelineConflict is another history of the cluster that is live in the same store.
type TimelineConflict struct {
	Timeline string `json:"timeline"`
	// Hostname comes from the timeline's newest snapshot. Until is the time of its last write.
	Hostname string    `json:"hostname,omitempty"`
	Until    time.Time `json:"until"`
	// Displaces means that the latest snapshot belongs to another swarm, or is ambiguous.
	Displaces bool `json:"displaces,omitempty"`
	// Own is the timeline of this swarm, and OwnHostname the host of its newest snapshot. They are empty
	// if the store has no such snapshot, and from older agents.
	Own         string `json:"own_timeline,omitempty"`
	OwnHostname string `json:"own_hostname,omitempty"`
}

// ShippingPosition shows how much of the log a store has.
type ShippingPosition struct {
	// Last is the last entry, as the leader of the term Leadership wrote it.
	Last       delta.Point `json:"last"`
	Leadership uint64      `json:"leadership"`
	// Committed is the last entry in the store that was known to be committed.
	Committed delta.Point `json:"committed"`
	// Merged is the index after which the next merged delta begins. Small deltas
	// hold about Unmerged bytes of entries after it.
	Merged   uint64 `json:"merged"`
	Unmerged int    `json:"unmerged"`
}

// Shipper is a Backend that may ship the log.
type Shipper interface {
	// Shipping does not block. It returns nil if shipping is off.
	Shipping() *ShippingStatus
}

func (a *api) getShipping(w http.ResponseWriter, _ *http.Request) {
	var ans answer
	if s, ok := a.backend.(Shipper); ok {
		ans.Shipping = s.Shipping()
	}
	reply(w, ans, nil)
}

// Shipping returns how far another manager has shipped the log. It takes at most 5 s.
func (c *Client) Shipping(ctx context.Context, p Peer) (ShippingStatus, error) {
	base, err := c.base(p)
	if err != nil {
		return ShippingStatus{}, err
	}
	ans, err := c.caller.get(ctx, base, "/v1/shipping")
	status, err := required(ans.Shipping, err, errors.New("the agent does not ship the log"))
	return status, wrapError(p, err)
}
