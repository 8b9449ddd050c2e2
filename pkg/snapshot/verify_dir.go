package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Contents describe a swarm directory that was decrypted and replayed.
type Contents struct {
	ClusterID string `json:"cluster_id"`
	NodeID    string `json:"node_id"`
	// RaftID is hexadecimal.
	RaftID  string `json:"raft_id"`
	Address string `json:"address"`
	// Term and Index identify the last entry. Commit is the commit index on disk, which may be lower.
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
	Commit uint64 `json:"commit"`
	// Voters are the raft members after the last entry.
	Voters int `json:"voters"`
	// Objects counts the objects by kind.
	Objects map[string]int `json:"objects"`
	// Autolock is true if an unlock key is needed; KeyFingerprint identifies the
	// key.
	Autolock       bool   `json:"autolock"`
	KeyFingerprint string `json:"key_fingerprint,omitempty"`
	// CertificateExpires is NotAfter of the node certificate.
	CertificateExpires time.Time `json:"certificate_expires"`
}

var (
	// ErrMismatch is in the error's tree when VerifyDir finds parts of different
	// nodes or clusters in one directory; Load returns it for a manifest that is
	// stored under another snapshot's name.
	ErrMismatch = errors.New("the directory mixes files of different origin")
	// ErrIncomplete is in the error's tree when VerifyDir finds no readable certificate. If dockerd
	// starts without its node certificate, it deletes the whole directory; without the root
	// certificate, it creates a new swarm.
	ErrIncomplete = errors.New("a file that dockerd needs is missing or damaged")
)

// VerifiedDir is a decrypted and replayed swarm directory.
type VerifiedDir struct {
	Contents Contents
	Log      *raftlog.Log
	State    *raftlog.State
	NodeKey  *unlock.NodeKey
}

// VerifyDir unlocks the swarm directory at the root of fsys with key, decrypts and replays its whole
// log, and checks that key, certificates, log and cluster object belong together. It writes nothing.
//
// It returns unlock.ErrLocked or unlock.ErrWrongKey for the key, *raftlog.DamageError for the log, and
// ErrIncomplete or ErrMismatch for the certificates. Other errors come from raftlog.Open and
// Log.State.
func VerifyDir(fsys fs.FS, key unlock.Key) (*VerifiedDir, error) { return verifyDir(fsys, key, false) }

// VerifyDamagedDir is VerifyDir for a log that may be damaged after its
// beginning. It verifies the part before the damage, which Log.Damage locates.
func VerifyDamagedDir(fsys fs.FS, key unlock.Key) (*VerifiedDir, error) {
	return verifyDir(fsys, key, true)
}

func verifyDir(fsys fs.FS, key unlock.Key, allowDamage bool) (*VerifiedDir, error) {
	nodeKey, err := OpenNodeKey(fsys, key)
	if err != nil {
		return nil, err
	}
	v, err := raftlog.Verify(fsys, nodeKey.DEKs())
	if err != nil {
		return nil, err
	}
	log := v.Log
	state := v.State
	if damage := log.Damage(); damage != nil && !allowDamage {
		return nil, damage
	}
	if v.Err != nil {
		return nil, v.Err
	}
	if log.Unencrypted() && nodeKey.Locked() { // autolock was introduced after log encryption
		return nil, fmt.Errorf("the log is unencrypted, but the node key is locked: %w", ErrMismatch)
	}
	cluster, err := state.Cluster()
	if err != nil {
		return nil, err
	}
	cert, err := checkCertificate(fsys, nodeKey, log.Self().NodeID, cluster.ID)
	if err != nil {
		return nil, err
	}
	self := log.Self()
	c := Contents{
		ClusterID: cluster.ID, NodeID: self.NodeID,
		RaftID: fmt.Sprintf("%x", self.RaftID), Address: self.Addr,
		Term: log.LastTerm(), Index: log.LastIndex(), Commit: log.HardState().Commit,
		Voters: len(state.Members), Objects: state.Counts(),
		Autolock: nodeKey.Locked(), CertificateExpires: cert.NotAfter.UTC(),
	}
	if c.Autolock {
		c.KeyFingerprint = key.Fingerprint()
	}
	return &VerifiedDir{c, log, state, nodeKey}, nil
}

// OpenNodeKey decrypts the node key of the swarm directory at the root of fsys. It may return
// raftlog.ErrNotSwarmDir or an error from unlock.OpenNodeKey.
func OpenNodeKey(fsys fs.FS, key unlock.Key) (*unlock.NodeKey, error) {
	file, err := ReadNodeKey(fsys)
	if err != nil {
		return nil, err
	}
	return unlock.OpenNodeKey(file, key)
}

// ReadNodeKey returns the node key file of the swarm directory at the root of fsys. It may return
// raftlog.ErrNotSwarmDir, a *unlock.FormatError for a file that is too large, or an error from the
// file system.
func ReadNodeKey(fsys fs.FS) ([]byte, error) {
	file, err := textfile.ReadFS(fsys, nodecert.KeyFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("no %s: %w", nodecert.KeyFile, raftlog.ErrNotSwarmDir)
	case errors.Is(err, textfile.ErrTooLarge):
		return nil, &unlock.FormatError{Part: "file", What: err.Error()}
	case err != nil:
		return nil, fmt.Errorf("read node key: %w", err)
	}
	return file, nil
}

// ErrContents is returned by VerifyContents and Matches when the replayed log and
// the manifest differ.
var ErrContents = errors.New("the objects in the log do not match the manifest")

// VerifyContents verifies an opened snapshot and compares it with its manifest.
func VerifyContents(fsys fs.FS, m *Manifest, key unlock.Key) error {
	p, err := VerifyDir(fsys, key)
	if err != nil {
		return err
	}
	return p.Matches(m)
}

// Matches returns ErrContents if the manifest differs from the verified contents.
func (p *VerifiedDir) Matches(m *Manifest) error {
	got := p.Contents
	want := m.Contents
	if got.ClusterID != want.ClusterID || got.NodeID != want.NodeID || got.Index != want.Index ||
		got.Term != want.Term || !maps.Equal(got.Objects, want.Objects) {
		return fmt.Errorf("%s: %w", m.Name, ErrContents)
	}
	return nil
}

const maxLiveAttempts = 5

// VerifyLiveDir verifies the directory of a manager that may be running. It tries several times,
// because a log that is being written can look damaged at its end, files can vanish while they
// are read, and dockerd can renew its key and certificate between the two reads.
func VerifyLiveDir(dir string, key unlock.Key) (p *VerifiedDir, err error) {
	for try := range maxLiveAttempts {
		time.Sleep(time.Duration(try) * 100 * time.Millisecond)
		p, err = VerifyDir(os.DirFS(dir), key)
		if err == nil || (!isDamage(err) && !isAny(err, fs.ErrNotExist, ErrMismatch)) {
			return p, err
		}
	}
	return nil, err
}
