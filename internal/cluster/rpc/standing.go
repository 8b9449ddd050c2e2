package rpc

import (
	"context"
	"errors"
	"net"
	"net/http"
	"regexp"

	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

const (
	// standingName is the TLS server name of the only call that workers and removed nodes may make.
	standingName = "standing"
	standingPath = "/v1/standing"
)

// Standing tells any node of this cluster whether the swarm still counts it. It is called concurrently.
type Standing interface {
	AnswerStanding(ctx context.Context, r StandingRequest) replacement.Answer
}

// StandingRequest describes the node that asks.
type StandingRequest struct {
	// Alarm is the host name of a node that cannot send notifications. The manager then reports its return.
	Alarm string `json:"alarm,omitempty"`
	// The server sets NodeID and IP.
	NodeID string `json:"-"`
	IP     string `json:"-"`
}

var hostnamePattern = regexp.MustCompile(`^[\w.-]{0,64}$`)

// Validate keeps a removed node from writing its own text into a notification.
func (r StandingRequest) Validate() error {
	if !hostnamePattern.MatchString(r.Alarm) {
		return errors.New("the host name is invalid")
	}
	return nil
}

func (a *api) standing(backend Standing) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		req, err := readRequest[StandingRequest](r.Body)
		if err != nil {
			refuse(w, http.StatusBadRequest, codeRequest, clip(err.Error()))
			return
		}
		req.NodeID = callerOf(r)
		req.IP, _, _ = net.SplitHostPort(r.RemoteAddr)
		s := a.open(w)
		defer s.close()
		s.end(answer{Standing: new(backend.AnswerStanding(r.Context(), req))}, nil)
	}
}

// AskStanding asks whichever manager of this cluster is at an agent's address. This node may be a worker.
// It returns the same errors as a Client.
func AskStanding(ctx context.Context, o IdentityOptions, addr string, r StandingRequest) (replacement.Answer, error) {
	o.orWorker = true
	last, leaf, err := callNode(ctx, NewIdentity(o), Peer{Hostname: addr, Addr: addr}, standingName, standingPath, r, nil)
	if err == nil && leaf.Subject.OrganizationalUnit[0] != nodecert.ManagerRole {
		err = untrusted("the node at %s is a worker", addr)
	}
	return required(last.Standing, err, errDisconnected)
}
