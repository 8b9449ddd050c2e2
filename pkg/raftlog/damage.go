package raftlog

import (
	"errors"
	"fmt"
)

var (
	// ErrNotSwarmDir is returned by [Open] for a directory with neither
	// raft/ nor certificates/ in it.
	ErrNotSwarmDir = errors.New("not a swarm directory")

	// ErrWorkerDir is returned by [Open] for the directory of a worker, or
	// of a manager that was demoted: it has certificates but no raft log.
	ErrWorkerDir = errors.New("swarm directory of a worker: no raft log")

	// ErrNoDecrypter is returned by [Log.Entries] and [Log.State] for a log that
	// was opened without a decrypter.
	ErrNoDecrypter = errors.New("raft log is encrypted and no decrypter was given")

	// ErrNotInLog is returned by [Log.State] for an index before the oldest
	// raft snapshot or beyond the last entry.
	ErrNotInLog = errors.New("index is not in the log")

	// ErrOldKey is returned by [Log.State] for an index before the newest raft
	// snapshot, if replaying up to it needs a key that the manager no longer has.
	ErrOldKey = errors.New("entry was written with an older key")

	// ErrNoCluster is returned by [State.Cluster] and [WriteRebuilt] for a
	// state that does not hold exactly one cluster object.
	ErrNoCluster = errors.New("state does not contain exactly one cluster")

	// ErrNewerFormat is returned by [Open], [Log.State] and [Log.Entries] for unsupported data from a
	// newer Docker Engine. Continuing would lose some of it.
	ErrNewerFormat = errors.New("written by a newer Docker Engine")

	// ErrExists is returned by [WriteRebuilt] for a directory that already
	// holds raft/.
	ErrExists = errors.New("directory already contains a raft log")

	// ErrRemoved is returned by [WriteRebuilt] for a member whose raft ID was
	// removed from the swarm: raft never accepts it again.
	ErrRemoved = errors.New("raft ID was removed from the swarm")
)

// Invariant is a property of the log that damage breaks.
type Invariant string

// The invariants of a log.
const (
	Segments  Invariant = "segments"       // no segment is missing
	Checksums Invariant = "checksums"      // one chain over all records
	Records   Invariant = "records"        // each record can be decoded
	Entries   Invariant = "entries"        // indexes and terms are in order
	Snapshots Invariant = "raft-snapshots" // a raft snapshot leads to the first entry
	Content   Invariant = "content"        // the plaintext can be decoded
)

// DamageError means that a file of the log is not what dockerd wrote. [Open], [Log.Entries],
// [Log.State] and [KeepTail] return it.
type DamageError struct {
	// Breaks is the broken invariant. Empty means [Records].
	Breaks Invariant
	// File is the path below the swarm directory, slash separated.
	File string
	// Offset is the first byte of the damaged record. It is 0 if the whole file is
	// damaged or missing.
	Offset int64
	// What briefly describes the damage.
	What string
	// Err is the cause, if there is one.
	Err error
}

func (e *DamageError) Error() string {
	text := fmt.Sprintf("damaged raft log: %s at byte %d: %s", e.File, e.Offset, e.What)
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

// Invariant returns Breaks, or its default.
func (e *DamageError) Invariant() Invariant {
	if e.Breaks == "" {
		return Records
	}
	return e.Breaks
}

// Unwrap returns the cause.
func (e *DamageError) Unwrap() error { return e.Err }

// TornTail is a last record that was never completely written. dockerd had not acknowledged it.
type TornTail struct {
	// File is the path of the last segment below the swarm directory.
	File string
	// Offset is the first byte of the torn record. Everything before it is intact.
	Offset int64
	// What briefly describes the missing part.
	What string
	// Lost counts the bytes from Offset to the last one that is not zero. A torn
	// record is short, usually below 2 MB. A larger value suggests damage.
	Lost int64
}
