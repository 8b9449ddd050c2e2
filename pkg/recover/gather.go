package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/raftsize"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// NamedDaemon is a dockerd that joins again: its host name in the swarm, its Docker host URL, and the
// connection.
type NamedDaemon struct {
	Name, Host string
	Daemon     Daemon
	// Position asks the host for the position of its manager's log, nil if the host
	// cannot be asked. It returns raftlog.ErrWorkerDir if the node has no log.
	Position func(ctx context.Context) (*Position, error)
	// IsEmptyDir reports whether an absolute path on the host is a directory without files below it,
	// apart from lost+found and the directories of a NAS. It returns fs.ErrNotExist if the path is missing. It is nil if the host cannot be asked.
	IsEmptyDir func(ctx context.Context, path string) (bool, error)
	// Shares is set for one of GatherOptions.Workers whose host takes the place of another node too. Except in a rewind,
	// Name may then name a manager, which loses its vote.
	Shares *SharedHost
}

// GatherOptions specify where the evidence comes from.
type GatherOptions struct {
	Dir      string
	Key      unlock.Key
	Survivor Survivor
	Managers []NamedDaemon
	Prober   Prober
	// DirUnverified means that the operator entered Dir. Gather then waits for a slow dockerd to
	// report its own directory.
	DirUnverified bool
	// Addrs are the addresses of this host, empty if they are not known.
	Addrs []netip.Addr
	// Host identifies this host in the token, so that the token is of no use on another
	// host.
	Host string
	// Advertise is the address in PlanOptions. Gather checks which node answers at that address.
	Advertise string
	// ZoneLabel is the node label that holds the zone. Nodes without it are looked up by the default
	// labels.
	ZoneLabel string
	// Agents report on their managers and can stop their dockerd processes. Nil if there are none.
	Agents Agents
	// Others returns positions of other managers that the operator supplied. Nil if there are none.
	Others func() ([]Position, error)
	// Snapshot replaces Dir if it is not nil.
	Snapshot *SnapshotSource
	// RewindTo is the point in time to which the log is rewound, nil for no rewind.
	RewindTo *Moment
	// ProtectServices holds the services that have local data until they run on the right
	// nodes, and ends the run with a check of all services. It needs a Survivor that is a
	// ServiceEditor.
	ProtectServices bool
	// Workers are hosts that replace lost workers. Each has the host name or the ID of the old node as its
	// Name. The Survivor must be a WorkerJoiner.
	Workers []NamedDaemon
	// Data, if set, restores the missing data of the protected services.
	Data DataRestorer
}

// Gather reads the survivor's directory, queries dockerd on the survivor and on the named hosts, and
// probes every other voter. It changes nothing. Its errors are those of snapshot.VerifyDir. A dockerd
// that does not answer is evidence, not an error.
//
// A leader that lost its quorum keeps writing to its log until it notices. Gather waits for that, up
// to half a minute.
func Gather(ctx context.Context, o GatherOptions) (*Evidence, error) {
	e, err := gatherManagers(ctx, o)
	if err != nil {
		return nil, err
	}
	e.queryWorkers(ctx, o.Workers)
	e.keepRunningWorkers()
	if _, capable := o.Survivor.(ServiceEditor); capable && o.ProtectServices {
		if err := e.gatherServices(ctx, o); err != nil {
			return nil, err
		}
		e.gatherSettings(ctx, o)
	}
	if state := cmp.Or(e.rewound, e.state); state != nil {
		e.stateBytes = raftsize.Next(state.Objects())
	}
	e.rewound = nil // it may be large
	return e, nil
}

func gatherManagers(ctx context.Context, o GatherOptions) (*Evidence, error) {
	dir, err := filepath.Abs(o.Dir) // also removes a trailing slash
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", o.Dir, err)
	}
	e := &Evidence{Dir: dir, Addrs: o.Addrs, zoneLabel: o.ZoneLabel, host: o.Host}
	_, e.writesCertificates = o.Survivor.(CertificateWriter)
	if o.Others != nil {
		others, err := o.Others()
		if err != nil {
			return nil, err
		}
		e.Others = slices.Clone(others)
	}
	if o.Snapshot != nil {
		return gatherSnapshot(ctx, e, o)
	}
	if _, err := e.read(o.Key); err != nil {
		return e.gatherWithoutLog(ctx, o, err)
	}
	if e.Room, err = measureSpace(e.Dir, os.DirFS(e.Dir), 1); err != nil {
		return nil, err
	}
	e.probe(ctx, o.Prober)
	if err := e.querySurvivor(ctx, o.Survivor); err != nil {
		return nil, err
	}
	e.checkOwnDir(ctx, o)
	e.probeNewAddress(ctx, o.Prober, o.Advertise)
	e.checkOwnAddress(ctx, o)
	e.probeOrigin(ctx, o)
	verified, err := e.readSettledLog(ctx, o.Key)
	if err != nil {
		return nil, err
	}
	if set, err := nodedir.ReadSettings(e.Dir); err == nil {
		e.DataPath = set.DataPathAddr
		e.listen = set.ListenAddr
	}
	e.storedBytes = raftsize.Stored(os.DirFS(e.Dir))
	e.Torn = verified.Log.Torn() != nil
	e.CommitLags = verified.Contents.Commit < verified.Log.RaftSnapshot().Index
	if e.Tail, err = tailEntries(verified); err != nil {
		return nil, err
	}
	if o.RewindTo != nil {
		if err := e.readRewind(verified, o.Key, *o.RewindTo); err != nil {
			return nil, err
		}
	}
	if err := e.readCertificates(os.DirFS(e.Dir)); err != nil {
		return nil, err
	}
	e.queryOthers(ctx, o)
	entries := verified.Log.Entries(verified.Log.RaftSnapshot().Index + 1)
	if e.Demoted, err = e.recentlyDemoted(ctx, o.Agents, entries); err != nil {
		return nil, err
	}
	if len(e.alive()) >= e.majority() && e.Origin == nil {
		e.findServing(ctx, o)
	}
	return e, nil
}

func (e *Evidence) read(key unlock.Key) (*snapshot.VerifiedDir, error) {
	verified, damage, err := verifySurvivor(e.Dir, key)
	if err != nil {
		return nil, err
	}
	e.Damage = damage
	e.setContents(verified)
	return verified, nil
}

func (e *Evidence) setContents(p *snapshot.VerifiedDir) {
	e.Contents = p.Contents
	e.state = p.State
	e.Hostname = e.hostname(e.Contents.NodeID)
	e.Zone = e.zone(e.Contents.NodeID)
	e.Workers = e.workers()
	e.nonVoters = e.readNonVoters()
	e.lastRemoval = lastRemoval(p.Log)
}

// readSettledLog reads the log again once the writes have stopped. A node that has lost its leader
// stands for election, in a higher term than its last entry.
func (e *Evidence) readSettledLog(ctx context.Context, key unlock.Key) (verified *snapshot.VerifiedDir, err error) {
	lost := !e.Leads && len(e.alive()) < e.majority()
	running := e.hangs || e.Engine.State == StateActive || e.Engine.State == StatePending
	err = poll(ctx, stepDownTimeout, "the log settles", func() (bool, error) {
		var err error
		verified, err = e.read(key)
		return err == nil && (!lost || !running || verified.Log.HardState().Term > verified.Log.LastTerm()), err
	})
	return verified, ignoreTimeout(err)
}

// stepDownTimeout bounds how long a leader that lost its quorum may keep leading. It steps down
// after an election timeout, measured at 12 s (Docker 20.10.24).
const stepDownTimeout = 30 * time.Second

// querySurvivor asks dockerd for its state and for a leader. It gives a leader whose peers are
// unreachable the time to notice.
func (e *Evidence) querySurvivor(ctx context.Context, d Survivor) error {
	status, err := d.Status(ctx)
	if err != nil {
		e.EngineError, e.hangs = err.Error(), errors.Is(err, ErrTimeout)
		return nil
	}
	e.Engine = status
	if !status.Control {
		return nil
	}
	err = poll(ctx, stepDownTimeout, "the leader steps down", func() (bool, error) {
		nodes, err := d.Nodes(ctx)
		e.Leads = err == nil && slices.ContainsFunc(nodes, func(n Node) bool { return n.Leader })
		return !e.Leads || len(e.alive()) >= e.majority() || e.isInOtherSwarm(), nil
	})
	return ignoreTimeout(err)
}

// probe asks the other voters, and returns the answers of further addresses. It probes them all in one call,
// because each call waits for the timeout of a lost host.
func (e *Evidence) probe(ctx context.Context, p Prober, further ...string) []Answer {
	var addrs []string
	e.Removed, e.Zone = true, e.zone(e.Contents.NodeID)
	for _, m := range e.state.Members {
		if m.NodeID == e.Contents.NodeID {
			e.Removed = false
			continue
		}
		addrs = append(addrs, m.Addr)
		peer := Peer{NodeID: m.NodeID, Hostname: e.hostname(m.NodeID), Addr: m.Addr, Zone: e.zone(m.NodeID)}
		if m.NodeID != e.relabeling().From { // otherwise this host has its labels
			peer.Labels = e.labels(m.NodeID)
		}
		e.Peers = append(e.Peers, peer)
	}
	answers := p.Probe(ctx, append(addrs, further...))
	for i := range addrs {
		e.Peers[i].setAnswer(answers[i], e.Contents.ClusterID)
	}
	e.resolveReplaced()
	return answers[len(addrs):]
}

func tailEntries(p *snapshot.VerifiedDir) ([]TailEntry, error) {
	var entries []TailEntry
	for entry, err := range p.Log.Entries(p.Contents.Commit + 1) {
		if err != nil {
			return nil, err
		}
		entries = append(entries, TailEntry{entry.Index, entry.Term, describeEntry(entry)})
	}
	return entries, nil
}

func describeEntry(e raftlog.Entry) string {
	var parts []string
	for _, a := range e.Actions {
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %s %s", a.Op, a.Object.Kind, a.Object.Name)))
	}
	if e.ConfChange != nil {
		parts = append(parts, fmt.Sprintf("%s member %x", e.ConfChange.Op, e.ConfChange.Member.RaftID))
	}
	if len(parts) == 0 {
		return "empty"
	}
	return strings.Join(parts, ", ")
}
