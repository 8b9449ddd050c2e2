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
package delta
