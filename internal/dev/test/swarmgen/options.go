package swarmgen

import "cmp"

// Layout is where and how the raft log is kept.
type Layout int

// The layouts (swarmkit manager/state/raft/storage/storage.go,
// versionedWALSnapDirs).
const (
	Encrypted   Layout = iota // wal-v3-encrypted, snap-v3-encrypted: 1.13 and later
	Development               // wal-v3, snap-v3 in plain text: builds between 1.12 and 1.13
	Docker112                 // wal, snap in plain text
)

func (l Layout) dirs() (wal, snap string) {
	switch l {
	case Development:
		return "wal-v3", "snap-v3"
	case Docker112:
		return "wal", "snap"
	}
	return "wal-v3-encrypted", "snap-v3-encrypted"
}

// Options describe the manager whose directory is written. The zero value is the first manager of a
// swarm without autolock, on a current Docker Engine.
type Options struct {
	Addr     string // of the raft member; default 10.0.0.1:2377
	Layout   Layout
	Autolock bool // locked from the first write on
	PKCS1    bool // the node key format before Docker Engine 18.03
	// FIPS makes the cluster mandate FIPS mode: Fernet throughout, and an ID that begins with "FIPS.".
	FIPS bool
	// FIPSNode is a manager in FIPS mode of a cluster that does not mandate it.
	FIPSNode   bool
	ExternalCA bool
	// OldMarkers omits conf_state from the markers of raft snapshots, as Docker Engine did before
	// 23.0.
	OldMarkers bool
	// SegmentBytes is the size of a segment, 1 MiB by default. dockerd's 64 MB would be mostly zeros
	// here.
	SegmentBytes int64
}

const (
	defaultAddr    = "10.0.0.1:2377"
	defaultSegment = 1 << 20
)

// fernet reports whether this manager encrypts only with Fernet.
func (o Options) fernet() bool { return o.FIPS || o.FIPSNode }

// writtenBy returns the generation that the segments imitate. today is true for the writer's native
// format.
func (o Options) writtenBy() (g generation, today bool) {
	switch {
	case o.Layout == Docker112:
		return generation{}, false
	case o.Layout == Development, o.OldMarkers:
		return generation{padded: true}, false
	}
	return generation{}, true
}

func (o Options) withDefaults() Options {
	o.Addr = cmp.Or(o.Addr, defaultAddr)
	o.SegmentBytes = cmp.Or(o.SegmentBytes, defaultSegment)
	return o
}
