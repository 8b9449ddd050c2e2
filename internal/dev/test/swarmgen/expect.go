package swarmgen

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/moby/swarmkit/v2/api"
)

// Warning is something that a reader must report.
type Warning string

// The warnings.
const (
	PlaintextLog         Warning = "plaintext log"                   // the log itself is not encrypted
	PlaintextLeftover    Warning = "plaintext leftover"              // an old log remains beside the encrypted one
	MigrationLeftover    Warning = "migration leftover"              // a *.tmp directory
	CAKeyOnDisk          Warning = "CA key on disk"                  // certificates/swarm-root-ca.key, as 1.12 wrote it
	ExternalCASigns      Warning = "external CA"                     // the cluster has no CA key
	MarkerWithoutFile    Warning = "marker without its file"         // of a raft snapshot
	TornSnapshotFile     Warning = "torn raft snapshot"              // its file is incomplete
	FileWithoutMarker    Warning = "file without its marker"         // of a raft snapshot
	CommitBeforeSnapshot Warning = "commit before the raft snapshot" // moby#46825
	TornTail             Warning = "torn tail"                       // the last record is incomplete
	RotationPending      Warning = "DEK rotation pending"            // raft-dek-pending
	RotationOwed         Warning = "DEK rotation owed"               // raft-dek-needs-rotation
)

// Expect is what a reader has to find in a directory.
type Expect struct {
	// State is the whole state after the last entry that can be read, as
	// swarmkit's own store has it. Objects are the ids in it by kind, sorted;
	// kinds as in StoreAction: node, service, network, task, cluster, secret,
	// resource, extension, config, volume.
	State   *api.StoreSnapshot
	Objects map[string][]string

	Last   uint64 // index of the last entry that can be read
	Term   uint64 // of the last entry that can be read
	Commit uint64 // the commit index on disk
	Tail   int    // the number of entries beyond Commit
	// RaftSnapshot is the index of the raft snapshot that swarmkit begins with, or 0. RaftSnapshots
	// and Segments describe the existing files.
	RaftSnapshot  uint64
	RaftSnapshots int
	Segments      int
	Overwritten   int // entries that a later leader replaced

	Locked    bool
	UnlockKey string // SWMKEY-1-…; empty unless Locked
	NodeID    string
	ClusterID string
	Self      api.RaftMember
	Members   []uint64 // raft ids of the voters, sorted

	// TornFile and TornAt are the segment and offset of the torn record. TornFile is empty if there is
	// none.
	TornFile string
	TornAt   int64

	Warnings []Warning
	// EngineFails is true if swarmkit cannot start from the directory as it is.
	EngineFails bool
}

func (e *Expect) warn(w Warning) {
	if !slices.Contains(e.Warnings, w) {
		e.Warnings = append(e.Warnings, w)
	}
}

// Warns reports whether w is expected.
func (e *Expect) Warns(w Warning) bool { return slices.Contains(e.Warnings, w) }

// Expect returns what a reader must find, after Close or Kill.
func (s *Swarm) Expect() Expect {
	s.t.Helper()
	if !s.closed {
		s.t.Fatal("the directory is still written to")
	}
	e := s.expect
	// Last is already set if the last entry was lost in a torn record.
	e.Last, e.Commit, e.RaftSnapshot = cmp.Or(e.Last, s.Index()), s.written, s.base
	e.Term = s.termOf(e.Last)
	e.Tail = int(e.Last - min(e.Last, max(e.Commit, e.RaftSnapshot)))
	e.State = s.StateAt(e.Last)
	e.Objects = idsOf(e.State)
	e.Locked, e.UnlockKey = s.id.kek != nil, s.UnlockKey()
	e.NodeID, e.ClusterID, e.Self = s.id.self.NodeID, s.id.cluster, s.id.self
	e.Members = s.voters()
	e.RaftSnapshots = s.count(s.SnapDir(), "*.snap")
	e.Segments = s.count(s.WALDir(), "*.wal")
	s.expectByKeys(&e)
	return e
}

// expectByKeys adds the expectations that follow from the node key's headers and the options.
func (s *Swarm) expectByKeys(e *Expect) {
	if s.o.ExternalCA {
		e.warn(ExternalCASigns)
	}
	if s.o.Layout != Encrypted {
		e.warn(PlaintextLog)
		e.warn(CAKeyOnDisk)
		return
	}
	if s.id.dekData().PendingDEK != nil {
		e.warn(RotationPending)
	}
	if s.id.dekData().NeedsRotation {
		e.warn(RotationOwed)
	}
}

func (s *Swarm) termOf(index uint64) uint64 {
	for _, e := range s.log {
		if e.Index == index {
			return e.Term
		}
	}
	return 0
}

func (s *Swarm) count(dir, pattern string) int {
	s.t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	must(s.t, err)
	return len(found)
}

func idsOf(state *api.StoreSnapshot) map[string][]string {
	ids := map[string][]string{}
	addIDs(ids, "node", state.Nodes)
	addIDs(ids, "service", state.Services)
	addIDs(ids, "network", state.Networks)
	addIDs(ids, "task", state.Tasks)
	addIDs(ids, "cluster", state.Clusters)
	addIDs(ids, "secret", state.Secrets)
	addIDs(ids, "resource", state.Resources)
	addIDs(ids, "extension", state.Extensions)
	addIDs(ids, "config", state.Configs)
	addIDs(ids, "volume", state.Volumes)
	return ids
}

func addIDs[T api.StoreObject](ids map[string][]string, kind string, objects []T) {
	for _, o := range objects {
		ids[kind] = append(ids[kind], o.GetID())
	}
	slices.Sort(ids[kind])
}
