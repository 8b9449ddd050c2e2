package quorum

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/reach"
)

// Facts are what a manager reports about itself. Zero values mean unknown.
type Facts struct {
	Locked bool // dockerd is waiting for the unlock key
	Condition
	// Stopped is true while swarmdr restarts dockerd for a backup.
	Stopped   bool
	Shipping  *Shipping
	Conflict  *Conflict
	Held      *Hold
	Key       KeyState
	KeyError  string
	KeySource KeySource // set if the key is wrong
	Autolock  bool
	Escrow    EscrowState
	// KeyCopied means that the operator has confirmed a copy of the current key off the managers.
	KeyCopied bool
	Kit       *Kit
	// ReplacedCluster is the swarm that it is expected to be in, if it is in another one.
	ReplacedCluster string
	// Failing lists the manager's failing schedules, unless it is the observer.
	Failing      []Failing
	UnitDisabled bool
	Index        uint64 // of the last log entry
	// The fastest and slowest of several synced writes beside the log.
	FsyncMin, FsyncMax time.Duration
	// FsyncSlowFor is how long every check has found the disk slow.
	FsyncSlowFor time.Duration
	// The validity of the node certificate, and the expiry of the CA.
	CertificateNotBefore, CertificateNotAfter, RootNotAfter time.Time
	// DynamicAddr means that the manager has no advertise address. Moved means that its host has lost
	// the address that the other managers use.
	DynamicAddr, Moved bool
	// LacksNewAddress means that no other address has taken its place, or that NAT may forward it.
	LacksNewAddress bool
	// Skew is a lower bound on how far its clock is ahead of the observer's.
	Skew time.Duration
	// Sees and Closed are the results of its probes of the others, by node ID.
	Sees   map[string]Reach
	Closed map[string][]string
	// SeenAt is the time of those probes. UpSince is when dockerd came up.
	SeenAt, UpSince time.Time
	// Autopilot has the findings of its autopilot.
	Autopilot []Finding
	// Undelivered lists the recipients that its notifications do not reach, with the reasons.
	Undelivered []string
	// PageError is why its agent serves no status page.
	PageError string
	// Version is its version of swarmdr.
	Version string
}

// Condition is what a node of any role reports about its dockerd and its disk. Zero values mean unknown.
type Condition struct {
	Dockerd reach.Dockerd `json:"dockerd,omitempty"`
	// DataRoot is Docker's data root. DiskFree and DiskSize are bytes of its file system.
	DataRoot string `json:"data_root,omitempty"`
	DiskFree int64  `json:"disk_free"`
	DiskSize int64  `json:"disk_size"`
	// DiskError is set if that file system returns I/O errors, or has become read-only.
	DiskError string `json:"disk_error,omitempty"`
}

// CannotWrite reports whether the disk has failed, or is as good as full.
func (c Condition) CannotWrite() bool {
	return c.DiskError != "" || (c.DiskSize > 0 && c.DiskFree < DiskCritical)
}

// Hold records that dockerd is kept stopped for the recovery of another manager. It must have the
// fields of the Hold in pkg/recover, which this layer cannot import.
type Hold struct {
	Token string    `json:"token"`
	From  string    `json:"from"` // node ID of the manager that is recovered
	Since time.Time `json:"since"`
}

// KeyState indicates whether the configured unlock key decrypts the node key.
type KeyState string

// The state is empty without autolock.
const (
	KeyOpens   KeyState = "opens"
	KeyWrong   KeyState = "wrong"
	KeyNone    KeyState = "none"    // none is configured
	KeyUnknown KeyState = "unknown" // one of the keys cannot be read
)

// KeySource is the configured source of a manager's unlock key. It is zero if that is not known, or if
// a flag names the key.
type KeySource struct {
	Kind KeyKind `json:"kind"`
	// Name is the name of a credential. Path is the file that systemd loads it from, if known.
	Name      string `json:"name,omitempty"`
	Path      string `json:"path,omitempty"`
	Encrypted bool   `json:"encrypted,omitempty"`
	// Pending means that the agent follows rotations, and has not noticed this one yet.
	Pending bool `json:"pending,omitempty"`
}

// KeyKind is the kind of a KeySource.
type KeyKind string

// The kinds of key sources.
const (
	KeyFile       KeyKind = "file"
	KeyCredential KeyKind = "credential"
	KeyCommand    KeyKind = "command"
)

// Kit describes how a manager maintains the recovery kit.
type Kit struct {
	// Anchor is empty if the manager makes backups without a kit.
	Anchor    string `json:"anchor"`
	StoresKey bool   `json:"stores_unlock_key"`
	// Read counts the stores that could be read. If it is 0, Trusted, HasKey and HasSettings are unknown.
	Read int `json:"stores_read"`
	// Endorsed means that the manager has a chain from the anchor to its signer, and Trusted that
	// each of those stores has one.
	Endorsed    bool `json:"endorsed"`
	Trusted     bool `json:"trusted"`
	Revoked     bool `json:"revoked"`
	HasKey      bool `json:"has_unlock_key"`
	HasSettings bool `json:"has_settings"`
	// Outdated means that the kit names no configured store with a current access key.
	Outdated bool `json:"outdated"`
	// Unchecked means that the manager does not know the kit's access key, and relies on another manager to report Outdated.
	Unchecked bool `json:"access_unchecked,omitempty"`
	// OtherRecipients means that the kit decrypts for none of the manager's recipients.
	OtherRecipients bool `json:"other_recipients,omitempty"`
	// OtherSwarm means that the kit belongs to a swarm that this manager was in before.
	OtherSwarm bool `json:"other_swarm,omitempty"`
	// Error explains why the last update of the records failed.
	Error string `json:"error,omitempty"`
	// KeysRejected means that Error is about the keys of a bucket.
	KeysRejected bool `json:"keys_rejected,omitempty"`
}

// IsComplete reports whether the stores have all that the kit needs from a manager with this key.
func (k *Kit) IsComplete(key KeyState) bool {
	if k == nil {
		return false
	}
	lacksKey := k.StoresKey && key == KeyOpens && !k.HasKey
	return k.Trusted && k.HasSettings && !lacksKey
}

// EscrowState reports whether the configured unlock key has a known escrow.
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
	Gone  bool          // one has succeeded, but no store has any
}
