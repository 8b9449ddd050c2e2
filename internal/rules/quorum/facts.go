package quorum

import "time"

// Facts are what a manager reports about itself. Zero values mean unknown.
type Facts struct {
	Locked bool // the daemon waits for the unlock key
	// Stopped is true while swarmdr restarts its daemon for a backup.
	Stopped            bool
	Shipping           *Shipping
	Conflict           *Conflict
	Held               *Hold
	Key                KeyState
	KeyError           string
	Escrow             EscrowState
	Index              uint64 // of the last log entry
	DiskFree, DiskSize int64  // bytes of the file system of the log
	// The fastest and slowest of several synced writes beside the log.
	FsyncMin, FsyncMax time.Duration
	// The validity of the node certificate, and the expiry of the CA.
	CertificateNotBefore, CertificateNotAfter, RootNotAfter time.Time
	// DynamicAddr: it has no advertise address. Moved: its host lost the address that the others
	// know.
	DynamicAddr, Moved bool
	// Skew is a lower bound on how far its clock is ahead of the observer's.
	Skew time.Duration
	// Sees and Closed are the results of its probes of the others, by node id.
	Sees   map[string]Reach
	Closed map[string][]string
	// SeenAt is the time of those probes, UpSince when its engine came up.
	SeenAt, UpSince time.Time
}

// Hold records that a daemon is kept stopped for the recovery of another manager. It must
// have the fields of the Hold in pkg/recover, which this layer cannot import.
type Hold struct {
	Token string    `json:"token"`
	From  string    `json:"from"` // node id of the manager that is recovered
	Since time.Time `json:"since"`
}

// KeyState says whether the configured unlock key opens the node key.
type KeyState string

// The state is empty without autolock.
const (
	KeyOpens   KeyState = "opens"
	KeyWrong   KeyState = "wrong"
	KeyNone    KeyState = "none"    // none is configured
	KeyUnknown KeyState = "unknown" // one of the keys cannot be read
)

// EscrowState says whether the configured unlock key has a known escrow.
type EscrowState string

// The state is empty if the key is wrong, or if there are neither escrows nor recipients.
const (
	EscrowKnown EscrowState = "known"
	EscrowOld   EscrowState = "old" // only of an older key
	EscrowNone  EscrowState = "none"
)

// Age is the last success of a recurring job.
type Age struct {
	At    time.Time
	Every time.Duration // the expected interval; 0 if there is none
	Never bool          // it is known never to have succeeded
}
