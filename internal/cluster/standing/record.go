// Package standing finds out whether this host was replaced while it was lost. It collects the evidence for
// replacement.Decide from the state directory, from the agents of the managers, and from the stores.
//
// A store cannot tell a lost swarm from one that is between two backups. So the agent keeps a [Record] of when its
// swarm worked, and a host without that record relies on the managers alone.
package standing

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Only the agent writes RecordFile, and only a command writes overruledFile.
const (
	RecordFile    = "presence.json"
	overruledFile = "overruled.json"
)

// Record is what a host remembers about its place in the swarm, for as long as it has one node ID.
type Record struct {
	NodeID   string               `json:"node_id"`
	Dir      string               `json:"swarm_dir"`
	Presence replacement.Presence `json:"presence"`
	// Term is the raft term when the host was last seen.
	Term      uint64                `json:"term,omitempty"`
	Isolation replacement.Isolation `json:"isolation,omitzero"`
	Known
}

// Known is the part of a Record that Check updates.
type Known struct {
	Timeline workload.Fork `json:"timeline"`
	// Managers are the last known raft addresses, which dockerd can forget.
	Managers []string `json:"managers,omitempty"`
	Anchor   string   `json:"anchor,omitempty"`
	// ReplayedTo is the index at which the log has ended when Timeline was last read from it.
	ReplayedTo uint64 `json:"replayed_to,omitempty"`
	// Listing is nil until a manager has described this node.
	Listing *replacement.Listing `json:"listing,omitempty"`
	// Refuted and DemotedBy are the results of replacement.Refute and replacement.DemotedBy.
	Refuted   []string `json:"refuted,omitempty"`
	DemotedBy string   `json:"demoted_by,omitempty"`
	// Partition is the last result of SearchPartition.
	Partition *replacement.Partition `json:"partition,omitempty"`
	// Verdict is nil unless the host was replaced or removed.
	Verdict *replacement.Verdict `json:"verdict,omitempty"`
}

// Read returns the zero value if the record is missing or unreadable, or if the host has become another node.
func Read(stateDir string) Record {
	r := readFile[Record](stateDir, RecordFile)
	if id, _ := Node(r.Dir); id != "" && id != r.NodeID {
		return Record{}
	}
	if IsOverruled(stateDir, r.Verdict) {
		r.Verdict = nil
	}
	return r
}

// Save replaces the record atomically.
func (r Record) Save(stateDir string) error {
	return durable.WriteJSON(filepath.Join(stateDir, RecordFile), r)
}

// HasSameTerm reports whether the swarm has had no election since the host was last seen. If it has a leader now, it
// has been running all the time.
func (r Record) HasSameTerm() bool {
	end, err := raftlog.ReadEnd(os.DirFS(r.Dir), raftlog.End{})
	return err == nil && end.Term == r.Term
}

// Node reads the certificate in a swarm directory. id is empty outside a swarm.
func Node(dir string) (id string, isWorker bool) {
	chain, err := nodecert.ReadFS(os.DirFS(dir), nodecert.CertFile)
	if err != nil {
		return "", false
	}
	return chain[0].Subject.CommonName, slices.Contains(chain[0].Subject.OrganizationalUnit, nodecert.WorkerRole)
}

// HasLeft reports whether a swarm directory has no certificate. An unreadable one, as on a failed disk, proves no departure.
func HasLeft(dir string) bool {
	_, err := nodecert.ReadFS(os.DirFS(dir), nodecert.CertFile)
	return errors.Is(err, fs.ErrNotExist)
}

func readFile[T any](stateDir, name string) T {
	value, err := durable.ReadJSON[T](filepath.Join(stateDir, name), "record")
	if err != nil {
		slog.Info("cannot read whether this host was replaced", "err", err)
	}
	return *cmp.Or(value, new(T))
}

// overruled is the last verdict that the operator has rejected.
type overruled struct {
	NodeID   string    `json:"node_id"`
	Timeline string    `json:"timeline"`
	At       time.Time `json:"at"`
}

// Overrule rejects a verdict on this host, and the recoveries before it.
func Overrule(stateDir string, v *replacement.Verdict) error {
	at := later(time.Now(), v.Recovered.Add(time.Second)) // the clock of a returned host may be behind
	return durable.WriteJSON(filepath.Join(stateDir, overruledFile), overruled{v.NodeID, v.Timeline, at})
}

// Accept rejects all recoveries until now.
func Accept(stateDir string) error {
	o := readFile[overruled](stateDir, overruledFile)
	o.At = later(time.Now(), o.At)
	return durable.WriteJSON(filepath.Join(stateDir, overruledFile), o)
}

// IsOverruled is false for a nil verdict.
func IsOverruled(stateDir string, v *replacement.Verdict) bool {
	return v != nil && overruledTimeline(stateDir, v.NodeID) == v.Timeline
}

func overruledTimeline(stateDir, nodeID string) string {
	if o := readFile[overruled](stateDir, overruledFile); o.NodeID == nodeID {
		return o.Timeline
	}
	return ""
}

// Accepted returns when an operator has last overruled a verdict, or undone a move or a recovery on this host, or zero.
func Accepted(stateDir string) time.Time {
	at := readFile[overruled](stateDir, overruledFile).At
	if j, err := recovery.OpenJournal(stateDir); err == nil && j.Undo != nil {
		return later(at, j.Undo.Finished)
	}
	return at
}

// IsRecovering reports whether a recovery is running on this host.
func IsRecovering(stateDir string) bool {
	j, err := recovery.OpenJournal(stateDir)
	return err == nil && j.IsRunning()
}

// IsRewinding reports whether a rewind is running on this host.
func IsRewinding(stateDir string) bool {
	j, err := recovery.OpenJournal(stateDir)
	return err == nil && j.IsRunning() && j.Plan.Situation == recovery.Rewound
}

// isBeingRecovered reports whether a recovery has yet to decide what becomes of this host.
func isBeingRecovered(stateDir string) bool {
	if hold, _ := dockerd.ReadHold(stateDir); hold != nil {
		return true
	}
	j, err := recovery.OpenJournal(stateDir)
	return err == nil && j.IsUnfinished() && (j.Undo != nil || j.Recovered().IsZero())
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
