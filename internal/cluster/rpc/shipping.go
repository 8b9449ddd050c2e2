package rpc

import (
	"context"
	"errors"
	"net/http"

	"github.com/swarmdr/swarmdr/internal/ops/ship"
)

// Shipper is a Backend that may ship the log.
type Shipper interface {
	// Shipping returns at once; nil if shipping is off.
	Shipping() *ship.Status
}

func (a *api) getShipping(w http.ResponseWriter, _ *http.Request) {
	var ans answer
	if s, ok := a.backend.(Shipper); ok {
		ans.Shipping = s.Shipping()
	}
	reply(w, ans, nil)
}

// Shipping returns how far another manager has shipped the log. It takes at most 5 s.
func (c *Client) Shipping(ctx context.Context, p Peer) (ship.Status, error) {
	base, err := c.base(p)
	if err != nil {
		return ship.Status{}, err
	}
	ans, err := c.caller.get(ctx, base, "/v1/shipping")
	if err == nil && ans.Shipping == nil {
		err = errors.New("it does not ship the log")
	}
	if err != nil {
		return ship.Status{}, wrapError(p, err)
	}
	return *ans.Shipping, nil
}
