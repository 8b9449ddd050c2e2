package snapshot

import (
	"io/fs"

	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Deprecated: Use [VerifiedDir].
type Proof = VerifiedDir

// Deprecated: Use [DiskSpace].
type Room = DiskSpace

// Deprecated: Use [Skipped].
type Passed = Skipped

// Deprecated: Use [WriteBarrier].
type Mark = WriteBarrier

// Deprecated: Use [VerifyDir].
func Prove(fsys fs.FS, key unlock.Key) (*Proof, error) { return VerifyDir(fsys, key) }

// Deprecated: Use [VerifyDamagedDir].
func ProveDamaged(fsys fs.FS, key unlock.Key) (*Proof, error) { return VerifyDamagedDir(fsys, key) }

// Deprecated: Use [VerifyLiveDir].
func ProveLive(dir string, key unlock.Key) (*Proof, error) { return VerifyLiveDir(dir, key) }

// Deprecated: Use [VerifyContents].
func ProveManifest(fsys fs.FS, m *Manifest, key unlock.Key) error {
	return VerifyContents(fsys, m, key)
}

// Deprecated: Use [IsCorrupt].
func Condemns(err error) bool { return IsCorrupt(err) }

// Deprecated: Use [RequiredSpace].
func RoomFor(dir string, mode Mode) (Room, error) { return RequiredSpace(dir, mode) }
