package quorum

import "time"

// Facts are what a manager reports about itself. Zero values mean unknown.
type Facts struct {
	Locked bool // the daemon waits for the unlock key
	// Stopped is true while swarmdr restarts its daemon for a backup.
	Stopped   bool
	Shipping  *Shipping
	Conflict  *Conflict
	Held      *Hold
	Key       KeyState
	KeyError  string
	KeySource KeySource // set if the key is wrong
	Autolock  bool
	Escrow    EscrowState
	// KeyCopied says that the operator has confirmed a copy of the current key off the managers.
	KeyCopied bool
	Kit       *Kit
	// ReplacedCluster is the swarm that it is expected to be in, if it is in another one.
	ReplacedCluster string
	// Failing are its schedules, unless it is the observer.
	Failing            []Failing
	UnitDisabled       bool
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
	// Autopilot has what its autopilot found.
	Autopilot []Finding
	// Undelivered says whom its notifications do not reach, and why.
	Undelivered []string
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

// KeySource says where a manager's configuration takes the unlock key from. It is zero if that is
// not known, or if a flag names the key.
type KeySource struct {
	Kind KeyKind `json:"kind"`
	// Name is that of a credential. Path is the file that systemd loads it from, if known.
	Name      string `json:"name,omitempty"`
	Path      string `json:"path,omitempty"`
	Encrypted bool   `json:"encrypted,omitempty"`
	// Pending says that the agent follows rotations, and has not noticed this one yet.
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

// Kit says how a manager maintains the recovery kit.
type Kit struct {
	// Anchor is empty if the manager makes backups without a kit.
	Anchor    string `json:"anchor"`
	StoresKey bool   `json:"stores_unlock_key"`
	// Read counts the stores that could be read. If it is 0, Trusted, HasKey and HasSettings are unknown.
	Read int `json:"stores_read"`
	// Endorsed says that the manager has a chain from the anchor to its signer, and Trusted that
	// each of those stores has one.
	Endorsed    bool `json:"endorsed"`
	Trusted     bool `json:"trusted"`
	Revoked     bool `json:"revoked"`
	HasKey      bool `json:"has_unlock_key"`
	HasSettings bool `json:"has_settings"`
	// Outdated says that the kit names no configured store with a current access key.
	Outdated bool `json:"outdated"`
	// OtherSwarm says that the kit belongs to a swarm that this manager was in before.
	OtherSwarm bool `json:"other_swarm,omitempty"`
	// Error says why the last update of the records failed.
	Error string `json:"error,omitempty"`
}

// IsComplete reports whether the stores have all that the kit needs from a manager with this key.
func (k *Kit) IsComplete(key KeyState) bool {
	return k != nil && k.Trusted && k.HasSettings && (k.HasKey || !k.StoresKey || key != KeyOpens)
}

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
