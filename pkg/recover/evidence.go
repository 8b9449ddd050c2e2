package recover

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Evidence is everything that a plan is decided from.
type Evidence struct {
	Dir      string            `json:"dir"`
	Contents snapshot.Contents `json:"contents"`
	Hostname string            `json:"hostname"`
	// Engine is what the survivor's dockerd reported, EngineError why it did not answer.
	Engine      Status `json:"engine"`
	EngineError string `json:"engine_error,omitempty"`
	// Leads means that the survivor's API answers with a leader.
	Leads bool `json:"leads"`
	// Removed means that the survivor is not a voter in its own log.
	Removed bool `json:"removed,omitempty"`
	// Tail are the entries beyond the commit index on disk. Torn means that the last record was half
	// written; that record is not counted.
	Tail []TailEntry `json:"tail"`
	Torn bool        `json:"torn,omitempty"`
	// CommitLags means that the commit index on disk is before the raft snapshot, as after a power
	// loss. dockerd panics on that.
	CommitLags bool `json:"commit_lags,omitempty"`
	// Damage is where a damaged log ends, nil if it is intact.
	Damage *Damage `json:"damage,omitempty"`
	// Certificate is the node certificate of the survivor. ExpiredNodes are the other
	// nodes whose certificates have expired, as far as the log knows them.
	Certificate  Certificate   `json:"certificate"`
	ExpiredNodes []ExpiredNode `json:"expired_nodes,omitempty"`
	// Peers are the other voters of the log.
	Peers []Peer `json:"peers"`
	// Managers are the dockerd processes that the operator named, to join them again.
	Managers []Manager `json:"managers"`
	// NewWorkers are the hosts that replace lost workers. Their NodeID and Hostname identify the old nodes.
	NewWorkers []Manager `json:"new_workers,omitempty"`
	// RunningWorkers are the hosts that were named for lost workers, and still are those workers. They keep their data.
	RunningWorkers []Manager `json:"running_workers,omitempty"`
	// DataPath is the --data-path-addr of this manager, empty if it has none.
	DataPath string `json:"data_path,omitempty"`
	// Others report how far the logs of other managers go.
	Others []Position `json:"others,omitempty"`
	// Zone is the survivor's zone, from its node labels.
	Zone string `json:"zone,omitempty"`
	// Workers are the workers of the log.
	Workers []Worker `json:"workers,omitempty"`
	// Demoted are workers of the log that still hold the certificates of managers.
	Demoted []Worker `json:"demoted,omitempty"`
	// DemotedDown are the IDs of the nodes that were demoted while they were down, and may still have their logs.
	DemotedDown []string `json:"demoted_down,omitempty"`
	// DirError is why the directory contains no usable log. Evidence can do without a log only if the
	// swarm has a quorum, and then Serving describes that swarm.
	DirError string   `json:"dir_error,omitempty"`
	Serving  *Serving `json:"serving,omitempty"`
	// Rewind is what a rewind would change, nil if none is requested.
	Rewind *Rewind `json:"rewind,omitempty"`
	// Snapshot is the snapshot that replaces the directory if no manager is left.
	Snapshot *Fetched `json:"snapshot,omitempty"`
	// Origin is this manager at its old address. It is set if the only manager gets a new address
	// without a snapshot, and this host does not have the old one.
	Origin *Peer `json:"origin,omitempty"`

	// Addrs are the addresses of this host; none if they are not known.
	Addrs []netip.Addr `json:"addrs,omitempty"`
	// OwnDir is the swarm directory of this host's dockerd, if that is not Dir.
	OwnDir string `json:"own_dir,omitempty"`
	// Fixed is the error that prevents swapping Dir for another directory, for example
	// that Dir is a mount point. It is empty if the swap is possible.
	Fixed string `json:"fixed,omitempty"`
	// Taken is a manager that already answers at this manager's new address.
	Taken *Taken `json:"taken,omitempty"`
	// Room is the disk space for the copy, nil if no copy is needed.
	Room *Room `json:"room,omitempty"`
	// Hosts lists what services need on this host and on the named ones.
	Hosts []HostNeeds `json:"hosts,omitempty"`
	// HostSettings has an entry for each new host.
	HostSettings []HostSettings `json:"host_settings,omitempty"`

	services    *workload.Model // nil if there are none, or they are not protected
	servicesErr error           // why they cannot be protected
	backups     []DataBackup
	backupsErr  error
	rewound     *raftlog.State // only during Gather

	state  *raftlog.State
	hangs  bool   // dockerd runs and does not answer
	listen string // the --listen-addr of this manager

	// nonVoters are the nodes of the log without a vote. seen is the result of nodeProver.
	nonVoters []nonVoter
	seen      map[string]reach.Sighting
	// lastRemoval is the index at which the log has last begun to remove voters, or else the index of its raft snapshot.
	lastRemoval uint64

	addressGone        bool // this host lost its address, and no new one is given
	addressChanged     bool // see AddressChanged
	writesCertificates bool // the survivor is a CertificateWriter

	// The sizes of a new raft snapshot and of the one on disk, 0 without a log.
	stateBytes, storedBytes int64

	zoneLabel string // from GatherOptions
	host      string // from GatherOptions
}

// TailEntry is an entry beyond the commit index on disk.
type TailEntry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	What  string `json:"what"`
}

// Peer is another voter. Alive means that a manager answered on its port, possibly under another node
// ID (AnswersAs). In that case the swarm may have continued beyond this log, which knows the host by
// its old ID. If the log also has the other ID, the voter with that ID is alive and this peer is not.
type Peer struct {
	NodeID    string `json:"node_id"`
	Hostname  string `json:"hostname"`
	Addr      string `json:"addr"`
	Alive     bool   `json:"alive"`
	AnswersAs string `json:"answers_as,omitempty"`
	// Answer is the response on its port, even if it belongs to another swarm.
	Answer *Answer `json:"answer,omitempty"`
	Zone   string  `json:"zone,omitempty"`
	// Labels are the names of its node labels.
	Labels []string `json:"labels,omitempty"`
	// Agent is what its agent reported, AgentError why it did not answer. Both are empty
	// if the agent was not asked.
	Agent      *Position `json:"agent,omitempty"`
	AgentError string    `json:"agent_error,omitempty"`

	agentRuns bool // see AgentAnswer.Runs
	hasNoLog  bool // by its agent's report
}

// Manager is a dockerd that is reached by its Docker host URL. NodeID and Addr come from the manager
// with that host name in the log.
type Manager struct {
	Name   string `json:"name"`
	Host   string `json:"host"`
	NodeID string `json:"node_id"`
	Addr   string `json:"addr"`
	Status Status `json:"status"`
	Error  string `json:"error,omitempty"`
	// HostKeyChanged means that Error is an ErrHostKeyChanged.
	HostKeyChanged bool `json:"host_key_changed,omitempty"`
	// Hostname is its host name in the swarm; Name may be its node ID.
	Hostname string `json:"hostname,omitempty"`
	// Leads means that its API names a leader, Stopped that dockerd is known not to run. LogError is
	// why its host did not report on its log.
	Leads    bool   `json:"leads,omitempty"`
	Stopped  bool   `json:"stopped,omitempty"`
	LogError string `json:"log_error,omitempty"`
	Zone     string `json:"zone,omitempty"`
	// Addrs are the addresses of its host's interfaces; none if they are not known.
	Addrs []netip.Addr `json:"addrs,omitempty"`
	// Shares is set if the host takes the place of another node too.
	Shares *SharedHost `json:"shares,omitempty"`

	hangs bool   // dockerd runs and does not answer: it may have no leader
	logOf string // the node whose log its host has
	// hasNoLog means that its host has reported that, as after a demotion.
	hasNoLog bool
}

// keepsLog means that its dockerd runs, has not left the swarm, and can still use its log.
func (m Manager) keepsLog() bool {
	return m.Error == "" && m.Status.State != StateInactive && !m.expired() && !m.hasNoLog
}

// refuseUnexpected refuses a dockerd that is locked, and so reports neither its swarm nor its node, if
// it has neither the host name nor the address of the manager that the operator specified.
func (m Manager) refuseUnexpected(st Status) error {
	host, _ := hostport.Split(m.Addr)
	// Only its address shows whether a dockerd that is named by its ID has joined already.
	named := st.Hostname == m.Name || (m.Addr != "" && m.Hostname != "" && st.Hostname == m.Hostname)
	if st.State != StateLocked || named || st.Addr == host {
		return nil
	}
	return fmt.Errorf("%s at %s is the host %s, which is locked and does not report its swarm: %w", m.Name, m.Host, st.Hostname, ErrOtherSwarm)
}

// setAnswer records which node answered on the peer's port. A certificate without a cluster ID counts
// as ours, to be on the safe side.
func (p *Peer) setAnswer(a Answer, clusterID string) {
	if a.NodeID == "" {
		return
	}
	p.Answer = &a
	if a.ClusterID != "" && a.ClusterID != clusterID {
		return
	}
	p.Alive = true
	if a.NodeID != p.NodeID {
		p.AnswersAs = a.NodeID
	}
}

// foreign reports whether a manager of another swarm answers on the peer's port. That
// shows neither that our manager is running nor that it is dead.
func (p Peer) foreign() bool { return p.Answer != nil && !p.Alive && p.AnswersAs == "" }

// Replaced means that another voter of the log answers on the peer's port: its host was reinstalled
// and joined again, and its old node still has a vote.
func (p Peer) Replaced() bool { return !p.Alive && p.AnswersAs != "" }

// resolveReplaced handles addresses that now belong to another voter: it marks the old
// peer dead and that voter alive.
func (e *Evidence) resolveReplaced() {
	var voters []string
	for i := range e.Peers {
		p := &e.Peers[i]
		as := p.AnswersAs
		known := as == e.Contents.NodeID || slices.ContainsFunc(e.Peers, func(o Peer) bool { return o.NodeID == as })
		if as != "" && known {
			p.Alive = false
			voters = append(voters, as)
		}
	}
	for i := range e.Peers {
		if slices.Contains(voters, e.Peers[i].NodeID) {
			e.Peers[i].Alive = true
		}
	}
}

// hostname returns the host name of a node, or its ID if the log has no name.
func (e *Evidence) hostname(nodeID string) string {
	if n, ok := e.state.Object(raftlog.KindNode, nodeID); ok && n.Name != "" {
		return n.Name
	}
	return nodeID
}

// Elsewhere are the managers of the log on other hosts: its other voters, the Origin, and the manager
// that a snapshot was taken from unless this is its host.
func (e *Evidence) Elsewhere() []*Peer {
	var all []*Peer
	for i := range e.Peers {
		all = append(all, &e.Peers[i])
	}
	if e.Snapshot != nil && !e.Snapshot.Here {
		all = append(all, &e.Snapshot.Manager)
	}
	if e.Origin != nil {
		all = append(all, e.Origin)
	}
	return all
}

// alive names the voters that are up or can be: the survivor, and the peers
// that answered.
func (e *Evidence) alive() []string {
	names := []string{e.Hostname}
	for _, p := range e.Peers {
		if p.Alive && p.AnswersAs != "" {
			names = append(names, fmt.Sprintf("%s (as node %s)", p.Hostname, p.AnswersAs))
		} else if p.Alive {
			names = append(names, p.Hostname)
		}
	}
	return names
}

// majority returns the number of voters that form a quorum.
func (e *Evidence) majority() int { return quorum.Majority(len(e.Peers) + 1) }

// wasVoter reports whether the node was a voter when the recovery was planned.
func (e *Evidence) wasVoter(nodeID string) bool {
	return nodeID == e.Contents.NodeID || slices.ContainsFunc(e.Peers, func(p Peer) bool { return p.NodeID == nodeID })
}
