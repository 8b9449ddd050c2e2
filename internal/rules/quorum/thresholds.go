package quorum

import "time"

const (
	// Docker advises at most seven managers: each write waits for a majority.
	TooManyVoters = 7

	// FsyncWarn is etcd's advice for the 99th percentile; etcd warns at FsyncCritical
	// (etcd#12266). Both apply to the fastest write, which a busy processor does not slow. The
	// slowest is compared with FsyncCritical only.
	FsyncWarn     = 10 * time.Millisecond
	FsyncCritical = time.Second
	// fsyncSpan is how long a disk must be slow for a warning. A backup or an image pull makes any disk slow for a while.
	fsyncSpan = 5 * time.Minute

	// DiskCritical is the disk space for the next log segment and the one that etcd preallocates,
	// 64,000,000 bytes each. DiskWarn also leaves space for raft snapshots.
	DiskWarn     = 1 << 30
	DiskCritical = 128_000_000

	// A node renews its certificate after 50 to 80 % of its lifetime (swarmkit ca/config.go,
	// CertLowerRotationRange). The durations are the same shares of the default 90 days.
	overdue, nearlyExpired = 0.85, 0.95
	certificateWarn        = 14 * 24 * time.Hour
	certificateCritical    = 4 * 24 * time.Hour

	// The CA is valid for 20 years, and is not renewed automatically.
	rootWarn     = 180 * 24 * time.Hour
	rootCritical = 30 * 24 * time.Hour

	// SkewWarn is where etcd warns (rafthttp, maxClockDiff). Certificates are
	// dated back by an hour (swarmkit ca, CertBackdate): half of it is left at
	// SkewCritical.
	SkewWarn     = time.Second
	SkewCritical = 30 * time.Minute

	// swarmkit keeps 500 entries for slow followers and takes a raft snapshot every 10000. A
	// follower further behind needs the snapshot.
	LagWarn     = 500
	LagCritical = 10_000

	// ChurnWarn and ChurnCritical are changes of the leader in an hour. A rolling backup
	// costs one.
	ChurnWarn     = 4
	ChurnCritical = 12

	// joinTimeout is how long a node may take to open port 2377 once it is a manager: about
	// 2 s on Docker 20.10.24. Its overlay networks may take minutes, also after a restart.
	joinTimeout    = 10 * time.Second
	overlayTimeout = 3 * time.Minute
	// A node has its own overlay networks within overlayStartTimeout. It dials the managers every minute,
	// so it has their gossip within gossipTimeout.
	overlayStartTimeout = 30 * time.Second
	gossipTimeout       = 90 * time.Second

	// sessionTimeout is how long Docker may list a manager as down after its restart.
	sessionTimeout = 20 * time.Second

	// GrowthWarn is in entries a second, over at least growthSpan. It means a full raft snapshot
	// every 200 s.
	GrowthWarn = 50
	growthSpan = 5 * time.Minute

	// A backup or drill is stale after this many intervals, as in Velero's alerts.
	staleWarn, staleCritical = 2, 4
)

// IsOverdue reports whether a backup is too old for the interval of its schedule.
func IsOverdue(age, every time.Duration) bool { return age > staleWarn*every }
