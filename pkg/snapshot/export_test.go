package snapshot

import (
	"io"
	"io/fs"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// For the tests of encryption, Fetch, Backup and Stage.
const MaxHotAttempts = maxHotAttempts

var (
	DecryptArchive = decryptArchive
	Download       = download
	DataSize       = dataSize

	ErrArchiveGone = errArchiveGone
)

// EncryptArchive compresses and encrypts src.
func EncryptArchive(dst io.Writer, to *Recipients, src io.Reader) error {
	return encryptArchive(dst, to, func(w io.Writer) error {
		_, err := io.Copy(w, src)
		return err
	})
}

// InspectState is Inspect that also returns the state it counted, nil if there
// is none.
func InspectState(fsys fs.FS, o InspectOptions) (*Inspection, *raftlog.State, error) {
	i := &inspector{fsys: fsys, o: o, report: &Inspection{Verdict: StatusOK}}
	err := i.run()
	return i.report, i.state, err
}
