package drill

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/mod/sumdb/note"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Sign returns the signature of a report in any of its forms. The text, an empty
// line and the signature together are a signed note of
// golang.org/x/mod/sumdb/note, like a manifest.
func Sign(text []byte, signer string) ([]byte, error) {
	s, err := note.NewSigner(signer)
	if err != nil {
		return nil, errors.New("sign report: malformed signing key") // the original error would quote the key
	}
	signed, err := note.Sign(&note.Note{Text: string(text)}, s)
	if err != nil {
		return nil, fmt.Errorf("sign report: %w", err)
	}
	return signed[len(text)+1:], nil
}

// Verify checks the signature of a report in any of its forms against trusted
// keys and returns the name of the signer. The error is ErrUnsigned, or
// snapshot.ErrBadVerifier for a malformed key.
func Verify(text, signature []byte, trusted []string) (signedBy string, err error) {
	if err := snapshot.CheckVerifiers(trusted); err != nil {
		return "", err
	}
	var verifiers []note.Verifier
	for _, key := range slices.Compact(slices.Sorted(slices.Values(trusted))) { // package note rejects duplicates
		v, err := note.NewVerifier(key)
		if err != nil {
			return "", fmt.Errorf("%w: %v", snapshot.ErrBadVerifier, err)
		}
		verifiers = append(verifiers, v)
	}
	n, err := note.Open(slices.Concat(text, []byte("\n"), signature), note.VerifierList(verifiers...))
	if invalid := (*note.InvalidSignatureError)(nil); errors.As(err, &invalid) {
		return "", fmt.Errorf("%w: the text was changed after %s signed it", ErrUnsigned, invalid.Name)
	}
	if err != nil || n.Text != string(text) || !bytes.Equal(signature, rendered(n.Sigs)) {
		return "", ErrUnsigned
	}
	return n.Sigs[0].Name, nil
}

// rendered returns the signatures as Sign writes them. A note also allows other
// spellings of the base64, and additional lines.
func rendered(signatures []note.Signature) []byte {
	var b bytes.Buffer
	for _, s := range signatures {
		raw, err := base64.StdEncoding.DecodeString(s.Base64)
		if err != nil {
			return nil
		}
		fmt.Fprintf(&b, "— %s %s\n", s.Name, base64.StdEncoding.EncodeToString(raw))
	}
	return b.Bytes()
}

// Parse reads a report in JSON. The error is ErrNewerFormat or ErrMalformed.
func Parse(text []byte) (*Report, error) {
	r := &Report{}
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrMalformed, err)
	}
	if r.Format > FormatVersion {
		return nil, fmt.Errorf("report format %d: %w", r.Format, ErrNewerFormat)
	}
	if r.Format < 1 || r.Begun.IsZero() || r.Phases == nil {
		return nil, fmt.Errorf("%w: no format version, no time or no phases", ErrMalformed)
	}
	return r, nil
}
