package rpc

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Holder is a Backend that helps to recover another manager. To hold a manager means to keep its
// dockerd stopped. The methods are called concurrently.
type Holder interface {
	// Evidence returns the state of this manager's log and dockerd. It should not take longer than 8
	// s.
	Evidence(ctx context.Context) (recovery.Position, error)
	// Hold stops dockerd, keeps it stopped, and returns the evidence after that. Errors are ErrHasLeader
	// and ErrHeld. It continues if the caller disconnects.
	Hold(ctx context.Context, r HoldRequest) (recovery.Position, error)
	// Release starts dockerd if it is kept stopped for this caller, and does nothing otherwise.
	Release(ctx context.Context, r HoldRequest) (recovery.Position, error)
}

// HoldRequest identifies the recovery. From is the node ID in the caller's certificate; a Client
// leaves it empty.
type HoldRequest struct {
	Token string `json:"token"`
	From  string `json:"-"`
}

// Validate refuses values that cannot be arguments of a command.
func (r HoldRequest) Validate() error {
	if r.Token == "" || !isWord(r.Token) {
		return errors.New("the token is malformed")
	}
	return nil
}

// holdTimeout bounds stopping or starting dockerd, including the preceding steps.
const holdTimeout = 6 * time.Minute

type callerKey struct{}

func withCaller(r *http.Request, nodeID string) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), callerKey{}, nodeID))
}

func callerOf(r *http.Request) string {
	nodeID, _ := r.Context().Value(callerKey{}).(string)
	return nodeID
}

// holdRoutes returns the requests that a manager sends to the others for its
// recovery.
func (a *api) holdRoutes() []route {
	h, ok := a.backend.(Holder)
	if !ok {
		return nil
	}
	return []route{
		{http.MethodGet, "/v1/evidence", func(w http.ResponseWriter, r *http.Request) {
			p, err := h.Evidence(r.Context())
			reply(w, answer{Evidence: &p}, err)
		}},
		{http.MethodPost, "/v1/hold", a.holdBy(h.Hold)},
		{http.MethodPost, "/v1/release", a.holdBy(h.Release)},
	}
}

func (a *api) holdBy(do func(context.Context, HoldRequest) (recovery.Position, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		req, err := readRequest[HoldRequest](r.Body)
		if err != nil {
			refuse(w, http.StatusBadRequest, codeRequest, clip(err.Error()))
			return
		}
		req.From = callerOf(r)
		s := a.open(w)
		defer s.close()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), holdTimeout)
		defer cancel()
		p, err := do(ctx, req)
		s.end(answer{Evidence: &p}, err)
	}
}

// Evidence returns how far a manager's log goes and what its dockerd reports. Only ctx limits the
// time.
func (c *Client) Evidence(ctx context.Context, p Peer) (recovery.Position, error) {
	base, err := c.base(p)
	if err != nil {
		return recovery.Position{}, err
	}
	ans, err := c.caller.getSlow(ctx, base, "/v1/evidence")
	position, err := required(ans.Evidence, err, errEmpty)
	return position, wrapError(p, err)
}

// Hold makes a manager stop its dockerd and keep it stopped, and returns its evidence after that.
// Errors are ErrHasLeader, ErrHeld and ErrUnresponsive.
func (c *Client) Hold(ctx context.Context, p Peer, r HoldRequest) (recovery.Position, error) {
	return c.hold(ctx, p, "/v1/hold", r)
}

// Release makes a manager start the dockerd that it keeps stopped for this node. It may return
// ErrUnresponsive.
func (c *Client) Release(ctx context.Context, p Peer, r HoldRequest) (recovery.Position, error) {
	return c.hold(ctx, p, "/v1/release", r)
}

func (c *Client) hold(ctx context.Context, p Peer, path string, r HoldRequest) (recovery.Position, error) {
	base, err := c.base(p)
	if err == nil {
		err = r.Validate()
	}
	if err != nil {
		return recovery.Position{}, err
	}
	last, err := c.caller.work(ctx, base, path, r, nil)
	position, err := required(last.Evidence, err, errDisconnected)
	return position, wrapError(p, err)
}

// getSlow sends a request that may take longer than get allows.
func (c caller) getSlow(ctx context.Context, base url.URL, path string) (answer, error) {
	resp, err := c.do(ctx, http.MethodGet, base, path, nil)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	return readAnswer(ctx, resp)
}
