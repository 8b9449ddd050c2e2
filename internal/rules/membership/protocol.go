package membership

import (
	"errors"
	"fmt"
	"net" //nolint:depguard // only to parse addresses
	"net/netip"
	"strconv"
	"time"
)

// Report is an agent's description of its own host. Nothing in it is secret.
type Report struct {
	// NodeID and Worker come from the certificate that the agent presented.
	NodeID string `json:"-"`
	Worker bool   `json:"-"`

	Acts     bool `json:"acts"`     // its mode is act
	Managers int  `json:"managers"` // the configured number
	// Busy means that a backup, a recovery or an order of the autopilot runs there.
	Busy   bool   `json:"busy"`
	Engine string `json:"engine"` // version; empty if dockerd does not answer

	// Index is the end of a manager's log. Reaches has the IDs of the voters whose ports
	// answer it.
	Index   uint64   `json:"index,omitempty"`
	Reaches []string `json:"reaches,omitempty"`

	// The rest is about a worker.
	DiskFree int64  `json:"disk_free,omitempty"` // bytes
	KeyProof string `json:"key_proof,omitempty"`
	// Knows has the IDs of the managers that its dockerd knows.
	Knows []string `json:"knows,omitempty"`
	// JoinAddr is the only address that its dockerd dials when it is promoted: the one
	// through which it joined (swarmkit node.go, runManager). A restart clears it.
	JoinAddr string `json:"join_addr,omitempty"`
	// AdvertiseAddr is the IP:PORT that dockerd derived from --advertise-addr when it joined. It is
	// empty without that flag, and from agents that predate the field.
	AdvertiseAddr string    `json:"advertise_addr,omitempty"`
	Port          PortCheck `json:"port,omitzero"`
}

// RaftAddr returns the address that the managers will dial once the worker is promoted. source
// is the IP address from which its connections arrive, which raft uses only if the worker
// advertises none (swarmkit manager.go, BindRemote, and raft.go, Join).
func (r Report) RaftAddr(source string) string {
	advertised, err := netip.ParseAddrPort(r.AdvertiseAddr)
	switch {
	case err != nil:
		return net.JoinHostPort(source, r.Port.Number)
	case advertised.Addr().IsUnspecified():
		return net.JoinHostPort(source, strconv.Itoa(int(advertised.Port())))
	}
	return advertised.String()
}

// PortCheck is the last attempt of a leader to reach the manager port of a worker.
type PortCheck struct {
	Number string        `json:"number"`
	By     string        `json:"by,omitempty"` // node ID; empty if there was no attempt
	Age    time.Duration `json:"age_ns,omitempty"`
	Error  string        `json:"error,omitempty"`
}

// Order is what a Request asks for besides the report.
type Order string

// The orders.
const (
	// OrderListen briefly opens the manager port of a worker. The caller then sends
	// the nonce there.
	OrderListen Order = "listen"
	// OrderRestart restarts the dockerd of a worker.
	OrderRestart Order = "restart"
	// OrderRejoin makes a removed node leave and join as a worker.
	OrderRejoin Order = "rejoin"
)

// Request goes from a manager to the agent of another host.
type Request struct {
	From  string `json:"-"` // node ID in the caller's certificate
	Order Order  `json:"order,omitempty"`
	Nonce string `json:"nonce,omitempty"`
	// Invitation belongs to OrderRejoin.
	Invitation *Invitation `json:"invitation,omitempty"`
}

// InvitationTTL is how long an invitation is valid. After that, the host may have been repurposed.
const InvitationTTL = time.Hour

// Invitation lets a removed node join as a worker.
type Invitation struct {
	From         string   `json:"-"`        // as in Request
	NodeID       string   `json:"node_id"`  // the node that must leave
	Token        string   `json:"token"`    // for workers; secret
	Managers     []string `json:"managers"` // HOST:PORT
	Availability string   `json:"availability"`
	// Witnesses are the IDs of the voters that stayed.
	Witnesses []string `json:"witnesses"`
}

// Validate refuses a request that cannot be carried out.
func (r Request) Validate() error {
	switch r.Order {
	case "", OrderListen, OrderRestart:
		return nil
	case OrderRejoin:
		return r.Invitation.Validate()
	}
	return fmt.Errorf("unknown order %.20q", r.Order)
}

// Validate refuses an invitation with which a node could leave but not join.
func (i *Invitation) Validate() error {
	if i == nil || i.NodeID == "" || i.Token == "" || len(i.Managers) == 0 {
		return errors.New("the invitation is incomplete")
	}
	for _, addr := range i.Managers {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return fmt.Errorf("read the invitation: %w", err)
		}
	}
	return nil
}
