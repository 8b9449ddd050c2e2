// Package raftlog reads the raft log of a swarm manager without ever writing to
// it, replays it to the objects of the swarm, and writes a rebuilt single-member
// log to a new directory.
//
// Most callers need [Open] and [Log.State]. To investigate, use [Log.Entries]
// and [Diff] as well; to recover, [WriteRebuilt] or [KeepTail].
//
// The package works on files, and never contacts dockerd: it takes no lock,
// repairs nothing and follows no path outside of the [io/fs.FS] it was given. The
// caller's [Decrypter] decrypts the log. Without one the package still returns the
// unencrypted data: the manager's IDs, which indexes the log has, and whether it
// is intact.
//
// # Layout
//
// Docker Engine 1.13 and later keep, below the swarm directory:
//
//	raft/wal-v3-encrypted/SEQ-INDEX.wal      segments of the log
//	raft/snap-v3-encrypted/TERM-INDEX.snap   raft snapshots, often none
//
// with every name part in 16 hexadecimal digits. Files ending in .tmp are
// preallocated space, and files ending in .broken were renamed by dockerd. Both
// are ignored.
//
// A segment is a sequence of frames (go.etcd.io/etcd/server/v3/storage/wal):
//
//	8 bytes   little endian: length in the low 56 bits, 0x80|padding on top
//	n bytes   walpb.Record: type, CRC-32C, data
//	0-7 bytes padding to a multiple of 8
//
// The checksum is taken over the data of all records so far, across segments.
// A length of zero ends a segment. Only the data of log entries and of raft
// snapshots is encrypted, each as one swarmkit MaybeEncryptedRecord.
//
// # What counts as intact
//
// A manager that lost power may leave its last record half written. dockerd never
// acknowledged that record, so it is not an error: reading ends there and
// [Log.Torn] returns the position. Any other inconsistency, such as a wrong
// checksum, a missing segment or a gap in the indexes, is a [*DamageError].
//
// # Keys
//
// dockerd changes the key of the log when autolock is switched on, and drops the
// old key once a raft snapshot is written, while entries before the snapshot stay
// on disk (seen on 20.10.24). They read as [EntryUnreadable]; the state does not
// need them.
//
// # The tail
//
// Raft writes its commit index with the batch that follows, so the value on disk
// lags behind, and acknowledged writes lie beyond it. [Log.State] therefore
// replays the whole log by default.
package raftlog
