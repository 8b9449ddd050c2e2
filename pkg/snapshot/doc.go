// Package snapshot takes, encrypts, stores and verifies backups of one manager's
// swarm directory.
//
// A snapshot is two objects in a [Store]:
//
//	CLUSTER/NODE/20261120T190405.123Z.tar.zst.age   the archive, encrypted
//	CLUSTER/NODE/20261120T190405.123Z.json          the manifest, signed, written last
//
// The archive is age over zstd over tar and holds the directory as swarm/…, so
// that it can be restored without swarmdr, using
// `age -d -i KEY | zstd -d | tar -x`. The manifest holds no secrets; without it
// there is no snapshot. docs/format.md is the normative description.
//
// [Backup] is the only way to create a snapshot. It stages the directory, restarts dockerd if it
// was stopped, verifies, encrypts and stores the archive, reads it back, and writes the manifest.
// [Fetch] and [VerifyDir] read a snapshot.
package snapshot
