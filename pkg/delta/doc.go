// Package delta stores the entries of a raft log between two snapshots.
//
// A delta is one object in a [snapshot.Store]: a signed header, then compressed and encrypted entries.
// It records the digest of the entry before its first entry. Every manager can compute that digest
// from its own log, so any manager can continue where another stopped, and deltas may overlap.
// docs/format.md is the normative description.
//
// Each snapshot and each delta belongs to one [Timeline]. [ReadHistory] finds the timelines of a
// cluster. A writer needs [History.Identify] or [History.Continued], and then [FindHead], [Sealer] and
// [Put]. A reader needs [FindPoint] and [Resolve]. [Reach] defines which points are recoverable, and
// [PlanRetention] keeps them recoverable. Only Resolve needs an identity.
//
// # Detecting forks
//
// A recovery sets the label swarmdr.timeline on the swarm. Other forks are inferred from a log that begins
// again at index 1, shows forced removals of managers, or differs from the stored entries. If two timelines
// are live and neither was accepted, the older one is the latest only if it also has the last write, and
// the other is known to be its copy or began with an empty log. If the copy is a recovery, the older one
// must also have run when that began: see [Timeline.RanAt]. A shipper therefore creates and removes a config
// if the other timeline has the later write. The inference has these limits:
//
//   - A copy that has every stored entry continues the same timeline, unless its log shows a forced removal.
//   - A manual fork that loses only the last entry looks like a new leader.
//   - A fork whose log has been compacted beyond everything in the store looks like a gap.
//   - Until the shipper's first snapshot after a fork, a backup without a write barrier can look like a
//     lagging follower's backup.
//   - A manual fork seems to begin with the first write that the store lacked, or that differs from the
//     store. Later times are ambiguous, even if they precede the real fork.
//   - One history can get two timelines, as when two managers notice a fork at once. Times and indexes that
//     both have are ambiguous. The next snapshot ends one timeline, unless the log was compacted meanwhile.
//   - A recovery from a deposed leader keeps entries that the swarm had replaced. If its log is compacted
//     before the first snapshot, the recorded fork index can be too high, or 0 for unknown.
//   - While no store answers, a backup uses the timeline of its manager's last backup.
package delta
