package recover

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/raftsize"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// SnapshotSource is the snapshot for a recovery when no manager is left.
type SnapshotSource struct {
	// Open fetches the snapshot and sets Notes and Replayed. Called again, it returns the same
	// snapshot.
	Open func(ctx context.Context) (*snapshot.Manifest, OpenedSnapshot, error)
	// Notes name the snapshots that an automatic choice rejected.
	Notes []string
	// Replayed is nil if the log ends where it did when the snapshot was taken. Otherwise
	// the contents in the manifest must be those after the replay.
	Replayed *snapshot.Replayed
	// Addrs are the addresses of this host, empty if they are not known.
	Addrs []netip.Addr
	// Hostname is the name of this host, empty if it is not known.
	Hostname string
	// As is the host name or the ID of the manager that this host becomes, whatever else it looks like.
	As string
	// Infer lets a host that is not recognized become the only manager that no other host is named for. Gather
	// returns ErrAmbiguousHost if there are several, and the choice would leave data behind.
	Infer bool
	// Certificate is set by Gather if this host becomes another voter, before it asks the
	// Agents. It is that voter's certificate file for the node key in the snapshot. The Agents
	// must use it, because only the node that asked for a hold can end it.
	Certificate []byte
}

// OpenedSnapshot is a fetched snapshot. It reads as a swarm directory. Extract writes
// that to a new directory, complete or not at all.
type OpenedSnapshot interface {
	fs.FS
	Extract(ctx context.Context, dst string) error
}

// Fetched describes the snapshot that a swarm is recovered from.
type Fetched struct {
	Name snapshot.Name `json:"name"`
	// Store is the URL of its store, if the caller has set it. The token does not depend on it.
	Store string `json:"store,omitempty"`
	// Timeline is the ID of the timeline that the recovery continues.
	Timeline string    `json:"timeline,omitempty"`
	SHA256   string    `json:"sealed_sha256"`
	Created  time.Time `json:"created"`
	Engine   string    `json:"engine,omitempty"`
	// Replayed is nil if the swarm comes back as it was at Created.
	Replayed *snapshot.Replayed `json:"replayed,omitempty"`
	// Manager is the manager that this host becomes. The snapshot was taken from it, unless TakenFrom
	// is set. Then RecognizedBy is the evidence that this host was Manager, and Evidence.Contents has
	// the IDs and the address of Manager.
	Manager      Peer   `json:"manager"`
	TakenFrom    *Peer  `json:"taken_from,omitempty"`
	RecognizedBy string `json:"recognized_by,omitempty"`
	// OtherHost is set if this host is known not to be the host of Manager.
	OtherHost *OtherHost `json:"other_host,omitempty"`
	// Notes name snapshots that were not chosen and may be newer.
	Notes []string `json:"notes,omitempty"`
	// Here means that this host has the manager's address.
	Here bool `json:"here"`
	// SameMachine means that the caller has found this host to be the manager's machine, and not a copy of it.
	// The token does not depend on it.
	SameMachine bool `json:"same_machine,omitempty"`
	// Local is the log that is already in the target directory, LocalError why it cannot
	// be read. LocalCluster is the swarm of that directory, which may be a worker's. It
	// is empty if there is none or it is not known.
	Local        *Position `json:"local,omitempty"`
	LocalError   string    `json:"local_error,omitempty"`
	LocalCluster string    `json:"local_cluster,omitempty"`
	// Running is set if this host is a manager of another swarm that has a leader. The token does not
	// depend on it, because an interrupted run may have stopped dockerd.
	Running *RunningSwarm `json:"running_swarm,omitempty"`
}

// gatherSnapshot collects the evidence from a snapshot. Its errors include those of Open,
// and snapshot.ErrContents.
func gatherSnapshot(ctx context.Context, e *Evidence, o GatherOptions) (*Evidence, error) {
	m, opened, err := o.Snapshot.Open(ctx)
	if err != nil {
		return nil, err
	}
	if err := e.readSnapshot(m, opened, o.Key); err != nil {
		return nil, err
	}
	if e.Room, err = measureSpace(e.Dir, opened, 2); err != nil {
		return nil, err
	}
	e.Snapshot.Notes = o.Snapshot.Notes
	e.Snapshot.Replayed = o.Snapshot.Replayed
	e.Snapshot.readLocal(e.Dir)
	e.Snapshot.Here = isHere(e.Contents.Address, o.Snapshot.Addrs)
	if err := e.identifyHost(o, opened); err != nil {
		return nil, err
	}
	own := e.probe(ctx, o.Prober, e.Contents.Address)[0]
	e.Snapshot.Manager.setAnswer(own, e.Contents.ClusterID)
	if err := e.querySurvivor(ctx, o.Survivor); err != nil {
		return nil, err
	}
	if err := e.queryRunningSwarm(ctx, o.Survivor); err != nil {
		return nil, err
	}
	e.checkOwnDir(ctx, o)
	e.probeNewAddress(ctx, o.Prober, o.Advertise)
	e.queryOthers(ctx, o)
	return e, nil
}

func (e *Evidence) readSnapshot(m *snapshot.Manifest, opened fs.FS, key unlock.Key) error {
	verified, err := snapshot.VerifyDir(opened, key)
	if err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	if err := verified.Matches(m); err != nil {
		return err
	}
	e.setContents(verified)
	e.Torn = verified.Log.Torn() != nil
	if e.Tail, err = tailEntries(verified); err != nil {
		return err
	}
	e.Snapshot = &Fetched{
		Name: m.Name, SHA256: m.SealedSHA256, Created: m.Created, Engine: m.Engine, Timeline: m.TimelineID(),
		Manager: Peer{NodeID: e.Contents.NodeID, Hostname: e.Hostname, Addr: e.Contents.Address},
	}
	e.storedBytes = raftsize.Stored(opened)
	return e.readCertificates(opened)
}

// readLocal reads the swarm and the log that are already in the target directory.
func (f *Fetched) readLocal(dir string) {
	f.LocalCluster = clusterOf(dir)
	if _, err := os.Stat(filepath.Join(dir, "raft")); err != nil {
		return
	}
	var err error
	if f.Local, err = ReadPosition(dir); err != nil {
		f.LocalError = err.Error()
	}
}

// clusterOf returns the cluster ID in the node certificate of a swarm directory, or "".
func clusterOf(dir string) string {
	if leaf, err := nodedir.ReadLeaf(os.DirFS(dir)); err == nil && len(leaf.Subject.Organization) > 0 {
		return leaf.Subject.Organization[0]
	}
	return ""
}

// isHere reports whether addr is an address of this host. If those are not known, it
// returns true.
func isHere(addr string, addrs []netip.Addr) bool {
	host, _ := hostport.Split(addr)
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	return len(addrs) == 0 || slices.ContainsFunc(addrs, func(a netip.Addr) bool { return a.Unmap() == ip.Unmap() })
}
