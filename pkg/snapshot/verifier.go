package snapshot

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/mod/sumdb/note"
)

// VerifierOf returns the verifier that belongs to a signer made by
// GenerateSigner.
func VerifierOf(signer string) (string, error) {
	s, err := parseSigner(signer)
	if err != nil {
		return "", err
	}
	// The signer is PRIVATE+KEY+NAME+HASH+KEY, where KEY is a byte for the algorithm and a
	// seed (golang.org/x/mod/sumdb/note). NAME never contains a plus.
	const keyField, ed25519Alg = 4, 1
	fields := strings.SplitN(signer, "+", keyField+1)
	if len(fields) <= keyField {
		return "", errMalformedSigner
	}
	key, err := base64.StdEncoding.DecodeString(fields[keyField])
	if err != nil || len(key) != 1+ed25519.SeedSize || key[0] != ed25519Alg {
		return "", errMalformedSigner
	}
	public, ok := ed25519.NewKeyFromSeed(key[1:]).Public().(ed25519.PublicKey)
	if !ok {
		return "", errMalformedSigner
	}
	verifier, err := note.NewEd25519VerifierKey(s.Name(), public)
	if err != nil {
		return "", fmt.Errorf("derive verifier: %v", err)
	}
	return verifier, nil
}

var errMalformedSigner = errors.New("parse signing key: malformed")
