package rpc

import (
	"context"
	"errors"
	"net/http"

	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Sharer is a Backend that helps to set up other managers. The methods are called
// concurrently.
type Sharer interface {
	// Settings returns the settings for a new manager, or nil if this manager does not share them.
	Settings(caller string) (*Settings, error)
	// ExchangeSigners learns the caller's signer and returns this manager's signer.
	ExchangeSigners(caller, signer string) (string, error)
}

// Settings are what Sharer.Settings returns.
type Settings = document.Shared

// ErrNotShared is returned by Client.Settings.
var ErrNotShared = errors.New("the agent does not share its settings")

type signerRequest struct {
	Signer string `json:"signer"`
}

func (r signerRequest) Validate() error { return snapshot.CheckVerifiers([]string{r.Signer}) }

func (a *api) settingsRoutes() []route {
	s, ok := a.backend.(Sharer)
	if !ok {
		return nil
	}
	return []route{
		{http.MethodGet, "/v1/settings", func(w http.ResponseWriter, r *http.Request) {
			settings, err := s.Settings(callerOf(r))
			reply(w, answer{Settings: settings}, err)
		}},
		{http.MethodPost, "/v1/signer", func(w http.ResponseWriter, r *http.Request) {
			req, err := readRequest[signerRequest](r.Body)
			if err != nil {
				refuse(w, http.StatusBadRequest, codeRequest, clip(err.Error()))
				return
			}
			own, err := s.ExchangeSigners(callerOf(r), req.Signer)
			reply(w, answer{Signer: own}, err)
		}},
	}
}

// Settings returns the settings of another manager. It takes at most 5 s.
func (c *Client) Settings(ctx context.Context, p Peer) (*Settings, error) {
	base, err := c.base(p)
	if err != nil {
		return nil, err
	}
	ans, err := c.caller.get(ctx, base, "/v1/settings")
	if err == nil && ans.Settings == nil {
		err = ErrNotShared
	}
	return ans.Settings, wrapError(p, err)
}

// ExchangeSigners sends this manager's signer to a peer and returns the peer's. It
// takes at most 5 s.
func (c *Client) ExchangeSigners(ctx context.Context, p Peer, own string) (string, error) {
	base, err := c.base(p)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, c.caller.limits.answer)
	defer cancel()
	resp, err := c.caller.do(ctx, http.MethodPost, base, "/v1/signer", signerRequest{own})
	if err != nil {
		return "", wrapError(p, err)
	}
	defer resp.Body.Close()
	ans, err := readAnswer(ctx, resp)
	return ans.Signer, wrapError(p, err)
}
