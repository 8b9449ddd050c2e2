package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Loaded is a manifest, or the reason why it did not load.
type Loaded struct {
	Name     Name
	Manifest *Manifest
	SignedBy string
	Err      error
}

// LoadAll loads the manifests of names like Load, several at once, and returns
// them in the order of names.
func LoadAll(ctx context.Context, s Store, names []Name, trusted []string) []Loaded {
	all := make([]Loaded, len(names))
	inParallel(len(names), func(i int) {
		m, signedBy, err := Load(ctx, s, names[i], trusted)
		all[i] = Loaded{names[i], m, signedBy, err}
	})
	return all
}

// Candidates describes each snapshot in entries for retention. It reads the manifests concurrently,
// and reads no archive.
//
// Backup verifies a snapshot before it writes the manifest. So a snapshot counts as verified if a
// trusted signer signed its manifest, the archive has the size in the manifest, and no later
// verification failed. Without trusted verifiers any signature is accepted, and Signer identifies its
// key.
//
// It skips manifests that were removed meanwhile. Errors come from the store and from parsing trusted.
// If a manifest cannot be read from the store, Candidates fails rather than treat that snapshot as
// bad.
func Candidates(ctx context.Context, s Store, entries []Entry, trusted []string) ([]Candidate, error) {
	candidates, _, err := readCandidates(ctx, s, entries, trusted)
	return candidates, err
}

// readCandidates also returns the manifests of the verified candidates.
func readCandidates(ctx context.Context, s Store, entries []Entry, trusted []string) (present []Candidate, good []*Manifest, err error) {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return !e.Manifest })
	if err := CheckVerifiers(trusted); err != nil {
		return nil, nil, err
	}
	candidates := make([]Candidate, len(entries))
	errs := make([]error, len(entries))
	manifests := make([]*Manifest, len(entries))
	unnamed := make([][]byte, len(entries))
	inParallel(len(entries), func(i int) {
		candidates[i], manifests[i], unnamed[i], errs[i] = candidate(ctx, s, entries[i], trusted)
	})
	if len(trusted) == 0 {
		nameSigners(candidates, unnamed)
	}
	for i, err := range errs {
		if errors.Is(err, ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		present = append(present, candidates[i])
		if candidates[i].Verified {
			good = append(good, manifests[i])
		}
	}
	return present, good, nil
}

// candidate also returns the signed manifest, as unnamed, if there are no trusted signers and the
// manifest does not name its signer.
func candidate(ctx context.Context, s Store, e Entry, trusted []string) (c Candidate, m *Manifest, unnamed []byte, err error) {
	c = Candidate{Name: e.Name, Size: e.Size, Protected: e.Protected}
	signed, err := readManifest(ctx, s, e.Name)
	if err != nil {
		return c, nil, nil, err
	}
	m, _, err = openNamed(e.Name, signed, trusted)
	if err == nil && len(trusted) == 0 {
		if c.Signer = m.Signer; c.Signer == "" {
			unnamed = signed
		} else {
			_, _, err = openNamed(e.Name, signed, []string{c.Signer})
		}
	}
	switch {
	case err != nil:
		c.Signer, c.Problem = "", err.Error()
	case !e.Archive:
		c.Problem = "the archive is missing"
	case e.Size != m.SealedSize:
		c.Problem = fmt.Sprintf("the archive has %d bytes, but the manifest lists %d", e.Size, m.SealedSize)
	case e.Bad:
		c.Problem = "a verification failed"
		c.Bad = true
	}
	c.Verified = c.Problem == ""
	if err == nil && m.Timeline != nil {
		c.Timeline = m.Timeline.ID
	}
	return c, m, unnamed, nil
}

// nameSigners finds the signers of manifests that do not name them, from earlier
// releases. It tries the keys of the manager's other manifests.
func nameSigners(candidates []Candidate, unnamed [][]byte) {
	signers := map[string][]string{}
	for _, c := range candidates {
		if known := signers[c.Name.manager()]; c.Signer != "" && !slices.Contains(known, c.Signer) {
			signers[c.Name.manager()] = append(known, c.Signer)
		}
	}
	for i, signed := range unnamed {
		c := &candidates[i]
		fits := func(signer string) bool {
			_, _, err := OpenManifest(signed, []string{signer})
			return err == nil
		}
		if n := slices.IndexFunc(signers[c.Name.manager()], fits); signed != nil && n >= 0 {
			c.Signer = signers[c.Name.manager()][n]
		}
	}
}

func isManifestError(err error) bool {
	return isAny(err, ErrUntrusted, ErrMalformed, ErrNewerFormat, ErrMismatch)
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// IsCorrupt reports whether an error from Check, Fetch or VerifyContents means that the snapshot
// itself is damaged. An unreachable store, a wrong identity or a wrong unlock key does not imply
// damage.
func IsCorrupt(err error) bool {
	return isDamage(err) || isAny(err, ErrDigest, ErrNotSealed, ErrDamaged, ErrNotArchive, ErrContents, ErrMismatch, ErrIncomplete)
}

// Record saves the result of a verification for retention. It writes a bad marker if
// IsCorrupt(outcome) is true, and removes the marker after a successful full verification. by is
// informational. marked is true if this verification left a bad marker. Errors come from the store.
func Record(ctx context.Context, s Store, name Name, outcome error, full bool, by string) (marked bool, err error) {
	switch {
	case outcome == nil && full:
		return false, storeError(s, s.Delete(ctx, name.bad()))
	case IsCorrupt(outcome):
		err = putMarker(ctx, s, name.bad(), Marker{Name: name, Reason: shorten(outcome), By: by})
		if err == nil || errors.Is(err, ErrExist) {
			return true, nil
		}
	}
	return false, err
}

// shorten truncates the text of err to fit into a marker.
func shorten(err error) string {
	text := err.Error()
	return text[:min(len(text), maxReason/2)]
}

// Failures reads the bad markers of all snapshots whose name begins with prefix,
// like Protections reads the keep markers.
func Failures(ctx context.Context, s Store, prefix string) ([]Marker, error) {
	return markers(ctx, s, prefix, func(e Entry) bool { return e.Bad }, Name.bad)
}
