// Package delta stores the entries of a raft log between two snapshots.
//
// A delta is one object in a [snapshot.Store]: a signed header, then entries,
// packed and encrypted. It names the digest of the entry before its first. Every
// manager can compute that from its own log. So any manager can continue where
// another stopped, and deltas may overlap. docs/format.md is the normative
// description.
//
// Each snapshot and each delta belongs to one [Timeline]. [ReadHistory] finds those of a
// cluster. A writer needs [History.Identify] or [History.Continued], and then [FindHead],
// [Sealer] and [Put]. A reader needs [FindPoint] and [Resolve]. [Reach] is the rule for what is
// recoverable, and [PlanRetention] keeps it so. Only Resolve needs an identity.
package delta
