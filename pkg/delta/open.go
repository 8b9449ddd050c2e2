package delta

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/mod/sumdb/note"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// FormatVersion is the version of the deltas that this package writes.
const FormatVersion = 1

// ErrDamaged means that an object is not the delta that was stored under its
// name.
var ErrDamaged = errors.New("the delta is damaged")

// ErrTooLarge means that an object is larger than any delta that this release writes. Such an
// object is as unusable as a damaged one, so the error also matches ErrDamaged.
var ErrTooLarge error = tooLarge{}

type tooLarge struct{}

func (tooLarge) Error() string {
	return fmt.Sprintf("too large for a delta: it has more than %d bytes", maxPlain)
}
func (tooLarge) Is(target error) bool { return target == ErrDamaged }

// Header is the signed part of a delta. It holds no secrets.
type Header struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	// Node is the manager that wrote the delta.
	Node string `json:"node_id"`
	// Prev is the entry before the first.
	Prev Point `json:"prev"`
	Last Point `json:"last"`
	// Committed is the last entry up to Last that the writer knew to be committed, if any.
	Committed Point `json:"committed,omitzero"`
	// Size is the uncompressed size of the records in bytes.
	Size         int    `json:"size"`
	SealedSHA256 Digest `json:"sealed_sha256"`
	// Signer is the verifier of the key that signed the header.
	Signer      string       `json:"signer"`
	Endorsement *Endorsement `json:"endorsement,omitempty"`
}

// Delta is a delta with a verified signature and digest. It is still encrypted.
type Delta struct {
	Header
	sealed []byte
}

// Parse checks the object that is stored under name. Without trusted verifiers, any signer is
// accepted. The result refers to object. Errors are ErrDamaged, ErrTooLarge, snapshot.ErrUntrusted and
// snapshot.ErrNewerFormat.
func Parse(name Name, object []byte, trusted []string) (*Delta, error) {
	if len(object) > MaxObject {
		return nil, ErrTooLarge
	}
	d, err := parseHeader(name, object, trusted)
	if err == nil && d.SealedSHA256 != sha256.Sum256(d.sealed) {
		return nil, fmt.Errorf("%w: the content does not match the header", ErrDamaged)
	}
	return d, err
}

func parseHeader(name Name, object []byte, trusted []string) (*Delta, error) {
	lines := bytes.SplitN(object, []byte("\n"), 4)
	if len(lines) < 4 {
		return nil, fmt.Errorf("%w: no header", ErrDamaged)
	}
	d := &Delta{sealed: lines[3]}
	malformed := json.Unmarshal(lines[0], &d.Header)
	switch {
	case !isSignedBy(object[:len(object)-len(d.sealed)], d.Signer):
		return nil, fmt.Errorf("%w: the header does not match its signature", ErrDamaged)
	case len(trusted) > 0 && !slices.Contains(trusted, d.Signer):
		return nil, snapshot.ErrUntrusted
	case d.Format > FormatVersion:
		return nil, fmt.Errorf("delta format %d: %w", d.Format, snapshot.ErrNewerFormat)
	case d.Size > maxPlain:
		return nil, ErrTooLarge
	case malformed != nil || d.Format < 1 || d.Size < recordHeadBytes:
		return nil, fmt.Errorf("%w: malformed header", ErrDamaged)
	case d.Name != name.String() || d.Prev.Index+1 != name.First || !name.EndsAt(d.Last):
		return nil, fmt.Errorf("%w: the header belongs to another delta", ErrDamaged)
	}
	return d, nil
}

func isSignedBy(signed []byte, verifier string) bool {
	v, err := note.NewVerifier(verifier)
	if err == nil {
		_, err = note.Open(signed, note.VerifierList(v))
	}
	return err == nil
}

// Open decrypts the entries. Errors are ErrDamaged, snapshot.ErrNoIdentity and snapshot.ErrPlugin.
func (d *Delta) Open(with *snapshot.Identities) ([]Entry, error) {
	packed, err := d.decrypt(with)
	if err != nil {
		return nil, err
	}
	return new(unpacker).unpack(&d.Header, packed)
}

func (d *Delta) decrypt(with *snapshot.Identities) ([]byte, error) {
	r, err := with.Decrypt(bytes.NewReader(d.sealed))
	if errors.Is(err, snapshot.ErrNoIdentity) || errors.Is(err, snapshot.ErrPlugin) {
		return nil, err
	}
	packed := bytes.NewBuffer(make([]byte, 0, len(d.sealed)+bytes.MinRead))
	if err == nil {
		_, err = io.Copy(packed, r)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return packed.Bytes(), nil
}

// unpacker reuses its memory: entries are valid until the next call.
type unpacker struct {
	decoder *zstd.Decoder // starts no goroutine, so it needs no Close
	plain   []byte
	entries []Entry
}

// unpackSlack is spare space in bytes, with which zstd takes its fast path.
const unpackSlack = 256 << 10

func (u *unpacker) unpack(h *Header, packed []byte) (entries []Entry, err error) {
	if u.decoder == nil {
		if u.decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxPlain)); err != nil {
			return nil, err
		}
	}
	if u.plain, err = u.decoder.DecodeAll(packed, slices.Grow(u.plain[:0], h.Size+unpackSlack)); err == nil {
		u.entries, err = parseRecords(u.entries[:0], u.plain)
	}
	if err == nil {
		err = checkOrder(h.Prev, u.entries)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	if len(u.plain) != h.Size || PointOf(u.entries[len(u.entries)-1]) != h.Last {
		return nil, fmt.Errorf("%w: the entries do not match the header", ErrDamaged)
	}
	return u.entries, nil
}
