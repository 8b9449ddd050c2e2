package recover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// States of a node in dockerd's /info.
const (
	StateInactive = "inactive"
	StatePending  = "pending"
	StateActive   = "active"
	StateError    = "error"
	StateLocked   = "locked"
)

// Status is what a dockerd reports about itself.
type Status struct {
	Hostname  string `json:"hostname"`
	Engine    string `json:"engine"`
	State     string `json:"state"`
	NodeID    string `json:"node_id,omitempty"`
	ClusterID string `json:"cluster_id,omitempty"`
	Addr      string `json:"addr,omitempty"`
	// Control means that the node serves the swarm API as a manager. There may still be no leader.
	Control bool   `json:"control"`
	Error   string `json:"error,omitempty"`
	// DataRoot is dockerd's directory on its host, empty if dockerd does not report it.
	DataRoot string `json:"data_root,omitempty"`
	// PortHeld means that Error is about the manager's port, see ErrPortHeld.
	PortHeld bool `json:"-"`
}

// failure returns Error as an error, with ErrPortHeld in its tree if PortHeld is set.
func (s Status) failure() error {
	if s.PortHeld {
		return fmt.Errorf("%w: %s", ErrPortHeld, s.Error)
	}
	return errors.New(s.Error)
}

// withPort returns dockerd's address with the port of another address. It is empty if dockerd reports
// no address.
func (s Status) withPort(other string) string {
	if s.Addr == "" {
		return ""
	}
	_, port := hostport.Split(other)
	return net.JoinHostPort(s.Addr, port)
}

// Node is a node object of the running swarm. Voter means that it is also a raft member, Free that it
// is ready and accepts tasks.
type Node struct {
	ID       string `json:"id"`
	Hostname string `json:"hostname"`
	// Addr is the address of its raft member, Host the address from which the managers
	// see it connect.
	Addr      string `json:"addr,omitempty"`
	Host      string `json:"host,omitempty"`
	Manager   bool   `json:"manager"`
	Voter     bool   `json:"voter"`
	Reachable bool   `json:"reachable"`
	Leader    bool   `json:"leader"`
	Free      bool   `json:"free"`
	// Ready and Down are two of several states: a node may be in neither.
	Ready        bool              `json:"ready"`
	Down         bool              `json:"down"`
	Availability string            `json:"availability,omitempty"`
	Labels       map[string]string `json:"-"`
	// Engine is its Docker Engine version.
	Engine string `json:"engine,omitempty"`
}

// Daemon is a dockerd that becomes a manager. Every call has its own timeout, even if dockerd hangs.
type Daemon interface {
	// Status returns ErrTimeout in the tree of its error if dockerd runs but does not answer.
	Status(ctx context.Context) (Status, error)
	// Nodes needs a leader.
	Nodes(ctx context.Context) ([]Node, error)
	// Join and Unlock return ErrPortHeld in the tree of their errors, Unlock also
	// ErrUnlocking.
	Join(ctx context.Context, j Join) error
	Unlock(ctx context.Context, key unlock.Key) error
	// Leave makes dockerd leave its swarm, which deletes the swarm directory.
	Leave(ctx context.Context) error
	// Witness calls write, which creates an object and returns its ID, and returns once dockerd's own
	// copy of the swarm contains that ID. Querying its API cannot verify that, because it answers with
	// the leader's objects. Witness may call write several times. Its error has ErrCatchingUp in its
	// tree if the copy changed meanwhile.
	Witness(ctx context.Context, write func(ctx context.Context) (id string, err error)) error
}

// Join is a request to join a swarm. Advertise is HOST:PORT, or empty to let dockerd choose. DataPath
// is empty if overlay networks use the same address. Empty Listen means all interfaces, empty
// Availability "active".
type Join struct{ Remote, Advertise, Listen, DataPath, Availability, Token string }

// Survivor is the dockerd that the swarm is recovered from.
type Survivor interface {
	Daemon
	ForceNewCluster(ctx context.Context, r ForceRequest) error
	ManagerToken(ctx context.Context) (string, error)
	// UnlockKey returns a zero key if autolock is off.
	UnlockKey(ctx context.Context) (unlock.Key, error)
	// Objects returns the versions of all objects by kind: "nodes", "services",
	// "networks", "secrets", "configs".
	Objects(ctx context.Context) (map[string]Versions, error)
	RemoveNode(ctx context.Context, id string) error
	// DressNode updates a node: it sets its labels and its availability ("active",
	// "pause" or "drain").
	DressNode(ctx context.Context, id string, labels map[string]string, availability string) error
	// WriteProof makes a test write: it creates an unused config and returns its ID.
	// RemoveProofs removes all configs that WriteProof ever created.
	WriteProof(ctx context.Context) (id string, err error)
	RemoveProofs(ctx context.Context) error
	// Promote requests that a worker becomes a manager, and does not wait for it.
	Promote(ctx context.Context, id string) error
	// Demote requests that a manager becomes a worker, and that a dead manager loses its vote. It does
	// not wait for that. dockerd refuses if it would cost the quorum.
	Demote(ctx context.Context, id string) error
	// Services returns the services with their tasks that should run.
	Services(ctx context.Context) ([]Service, error)
	// ForceUpdate restarts all tasks of a service at the pace that the service defines.
	// The scheduler chooses new nodes for them.
	ForceUpdate(ctx context.Context, id string) error
}

// Versions maps object IDs to the raft index of their last change.
type Versions map[string]uint64

// ForceRequest is the request for Docker's init with force-new-cluster. dockerd always overwrites
// autolock and ForceRotate, the count of forced CA rotations, so the request must repeat their old
// values (moby daemon/cluster/convert/swarm.go, MergeSwarmSpecToGRPC).
type ForceRequest struct {
	Listen, Advertise, DataPath string
	Autolock                    bool
	ForceRotate                 uint64
	// Limit is the timeout for dockerd to load its log and become the leader. The default timeout of
	// an API call applies if it is longer.
	Limit time.Duration
}

// Control stops and starts the survivor's dockerd. Both calls can be repeated. Stop returns when
// dockerd is down and kills it if necessary: without a leader it may ignore SIGTERM for minutes. Start
// returns when the API answers.
type Control interface {
	Stop(ctx context.Context) error
	Start(ctx context.Context) error
}

// Prober checks on the managers' own ports whether they are alive, without the API. The
// answers are in the order of addrs. A zero answer means unreachable.
type Prober interface {
	Probe(ctx context.Context, addrs []string) []Answer
}

// Answer is the content of the certificate at a manager's port. The certificate is not verified.
type Answer struct {
	NodeID    string    `json:"node_id"`
	ClusterID string    `json:"cluster_id"`
	Role      string    `json:"role"`
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
}

// SlowStatuser is an optional interface of a Daemon. A dockerd that is joining and knows no leader
// takes 20 s to report its status.
type SlowStatuser interface {
	// PatientStatus is Status with a longer timeout. It is called after Status timed out.
	PatientStatus(ctx context.Context) (Status, error)
}

// CertificateWriter is an optional interface of a Daemon. Managers keep their node IDs only if
// they and the Survivor implement it.
type CertificateWriter interface {
	// WriteCertificates replaces all certificates and keys of a dockerd that is in no swarm. The keys
	// of files are paths in its swarm directory. One file is a secret.
	WriteCertificates(ctx context.Context, files map[string][]byte) error
}

// statusOf returns the status of a dockerd that may be joining right now.
func statusOf(ctx context.Context, d Daemon) (Status, error) {
	st, err := d.Status(ctx)
	if p, ok := d.(SlowStatuser); ok && errors.Is(err, ErrTimeout) {
		return p.PatientStatus(ctx)
	}
	return st, err
}

// ErrHeld is returned by Agents.Hold, Agents.Release and Run for a dockerd that is kept stopped for
// the recovery of another manager. An attempt to start that dockerd returns it too.
var ErrHeld = errors.New("dockerd is kept stopped for a recovery")

// Hold records that a manager's dockerd is kept stopped for a recovery.
type Hold struct {
	Token string `json:"token"`
	// From is the node ID of the manager that is being recovered.
	From  string    `json:"from"`
	Since time.Time `json:"since"`
}

// Agents reaches the agents of the other managers. Its methods may be called
// concurrently.
type Agents interface {
	// Ask asks all agents at once and returns within seconds. The answers are in the
	// order of peers.
	Ask(ctx context.Context, peers []Peer) []AgentAnswer
	// Hold asks a manager's agent to stop its dockerd and to keep it stopped, and returns the agent's
	// report after the stop. It can be repeated. With ErrQuorumAlive dockerd follows a leader and
	// nothing was done. With ErrHeld another recovery keeps it stopped.
	Hold(ctx context.Context, p Peer, token string) (Position, error)
	// Release asks the agent to start a dockerd that it keeps stopped. It can be repeated, and does
	// nothing for any other dockerd.
	Release(ctx context.Context, p Peer, token string) error
}

// AgentAnswer is what an agent reported, or why it did not answer.
type AgentAnswer struct {
	Position Position
	// Err wraps raftlog.ErrWorkerDir if the agent reports that its node has no log.
	Err error
	// Runs means that an agent is running although Err is set.
	Runs bool
}

func availability(n *api.Node) string { return strings.ToLower(n.Spec.Availability.String()) }
