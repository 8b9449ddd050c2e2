package delta

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/mod/sumdb/note"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// BatchSize is how many bytes of entries a writer should put into one delta.
	BatchSize = 4 << 20
	// maxPlain is how many bytes of records a delta may hold.
	maxPlain = 64 << 20
	// packWindow keeps the memory of a shipper small.
	packWindow = 256 << 10
)

// ErrPassphrase is returned by NewSealer: each delta would take a second to
// encrypt, and the manager could decrypt it.
var ErrPassphrase = errors.New("log shipping requires public keys, not a passphrase")

// Batch is the content of one delta.
type Batch struct {
	// Prev is the entry before the first.
	Prev Point
	// Entries have no gaps. Their Time is when the writer first saw them, and zero means now. It is
	// used only for entries without their own timestamp.
	Entries []Entry
	// Leadership is the term of the last entry in the writer's whole log, which is the term of the
	// leader that it replicates. The term in the hard state is unsuitable, because an isolated manager
	// increments it on its own.
	Leadership uint64
	Merged     bool
	// Timeline is the ID of the timeline that the entries belong to; see History.Continued. Empty
	// means snapshot.InitialTimeline.
	Timeline string
	// Committed is the last committed entry, at most the last of Entries. It is optional, but without
	// it a rolled back manager can be mistaken for a new leader that replaced a tail.
	Committed Point
}

// Sealer makes the deltas of one manager. It is not safe for concurrent use.
type Sealer struct {
	cluster string
	header  Header // the fields that all deltas share
	to      *snapshot.Recipients
	signer  note.Signer
	packer  *zstd.Encoder
}

// NewSealer returns a Sealer for a node. signer comes from snapshot.GenerateSigner. It may return ErrPassphrase, or
// an error for a malformed signer.
func NewSealer(cluster, node string, to *snapshot.Recipients, signer string) (*Sealer, error) {
	if to.IsPassphrase() {
		return nil, ErrPassphrase
	}
	verifier, err := snapshot.VerifierOf(signer)
	if err != nil {
		return nil, err
	}
	s := &Sealer{cluster: cluster, to: to, header: Header{Format: FormatVersion, Node: node, Signer: verifier}}
	if s.signer, err = note.NewSigner(signer); err != nil {
		return nil, err
	}
	// age and the header detect damage, so zstd needs no checksum.
	s.packer, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(packWindow), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
	return s, err
}

// Seal returns a delta for Put. It neither changes nor keeps the entries.
func (s *Sealer) Seal(b Batch) (Name, []byte, error) {
	if err := checkOrder(b.Prev, b.Entries); err != nil {
		return Name{}, nil, fmt.Errorf("encrypt delta: %w", err)
	}
	entries := withTimes(b.Entries, time.Now())
	first := entries[0]
	last := entries[len(entries)-1]
	h := s.header
	h.Prev, h.Last, h.Committed, h.Size = b.Prev, PointOf(last), b.Committed, recordsSize(entries)
	if h.Size > maxPlain {
		return Name{}, nil, fmt.Errorf("encrypt delta: %d bytes, more than %d", h.Size, maxPlain)
	}
	name := Name{
		Cluster: s.cluster, Timeline: storedID(b.Timeline), Merged: b.Merged, First: first.Index, Last: last.Index, Leadership: max(b.Leadership, last.Term),
		From: first.Time.Truncate(time.Millisecond), Until: last.Time.Truncate(time.Millisecond), Digest: shortDigest(h.Last),
	}
	sealed, err := s.encrypt(entries)
	if err != nil {
		return Name{}, nil, fmt.Errorf("encrypt delta: %w", err)
	}
	h.Name, h.SealedSHA256 = name.String(), sha256.Sum256(sealed)
	signed, err := s.sign(h)
	if err != nil {
		return Name{}, nil, fmt.Errorf("sign delta: %w", err)
	}
	return name, slices.Insert(sealed, 0, signed...), nil
}

// withTimes sets the time of each entry. An entry without its own timestamp was written before it was
// seen, and before the next entry.
func withTimes(entries []Entry, now time.Time) []Entry {
	timed := slices.Clone(entries)
	next := now
	for i, e := range slices.Backward(entries) {
		if own := e.Written(); !own.IsZero() {
			next = own
		} else if !e.Time.IsZero() && (e.Time.Before(next) || i == len(entries)-1) {
			next = e.Time
		}
		timed[i].Time = next.UTC()
	}
	return timed
}

func recordsSize(entries []Entry) int {
	size := 0
	for _, e := range entries {
		size += recordHeadBytes + len(e.Data)
	}
	return size
}

func (s *Sealer) encrypt(entries []Entry) ([]byte, error) {
	var out bytes.Buffer
	out.Grow(recordsSize(entries) + 16<<10) // include space for the header, to avoid a copy
	sealed, err := s.to.Encrypt(&out)
	if err != nil {
		return nil, err
	}
	s.packer.Reset(sealed)
	var record []byte
	for _, e := range entries {
		record = append(appendRecordHead(record[:0], e), e.Data...)
		if _, err := s.packer.Write(record); err != nil {
			return nil, err
		}
	}
	err = errors.Join(s.packer.Close(), sealed.Close())
	return out.Bytes(), err
}

func (s *Sealer) sign(h Header) ([]byte, error) {
	text, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	return note.Sign(&note.Note{Text: string(text) + "\n"}, s.signer)
}
