package unlock

import (
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
)

// NodeKey is a decrypted node key file. The zero NodeKey is empty.
type NodeKey struct {
	format  string
	body    secret
	signer  func() crypto.Signer
	deks    DEKSet
	foreign map[string]string

	locked        bool
	deksLocked    bool
	kekVersion    uint64
	needsRotation bool
}

// OpenNodeKey decrypts the content of certificates/swarm-node.key, of a manager or a worker. If the
// file is not locked, key is ignored and may be zero. Like dockerd, it reads the first PEM block and
// ignores the text around it.
//
// Errors: ErrLocked without a key, ErrWrongKey if the key decrypts no part of the file, *FormatError
// for a malformed file. If the key decrypts only some parts of the file, the others are damaged: that
// is also a *FormatError.
func OpenNodeKey(file []byte, key Key) (*NodeKey, error) {
	f, err := parseKeyFile(file)
	if err != nil {
		return nil, err
	}
	if f.locked() && key.IsZero() {
		return nil, ErrLocked
	}
	return f.open(key)
}

// attempt is the result of decrypting one part of the file.
type attempt struct {
	part   string
	offset int
	locked bool
	err    error
}

func (f *keyFile) open(key Key) (*NodeKey, error) {
	current, errCurrent := f.decryptDEK(headerDEK, f.current, key)
	pending, errPending := f.decryptDEK(headerPendingDEK, f.pending, key)
	body, signer, errBody := f.openBody(key)
	err := checkAttempts([]attempt{
		{"header " + headerDEK, f.headerOffset(headerDEK), f.current.encrypted(), errCurrent},
		{"header " + headerPendingDEK, f.headerOffset(headerPendingDEK), f.pending.encrypted(), errPending},
		{"key body", f.start, f.bodyLocked(), errBody},
	})
	if err != nil {
		return nil, err
	}
	return &NodeKey{
		format:        f.format,
		body:          hide(body),
		signer:        func() crypto.Signer { return signer },
		deks:          DEKSet{current: current, pending: pending, fernet: f.usesFernet()},
		foreign:       f.foreignHeaders(),
		locked:        f.locked(),
		deksLocked:    f.current.encrypted() && (f.pending == nil || f.pending.encrypted()),
		kekVersion:    f.kekVersion,
		needsRotation: f.needsRotation,
	}, nil
}

// checkAttempts distinguishes a wrong key from damage: a key that decrypted any part is correct.
func checkAttempts(attempts []attempt) error {
	var refused *attempt
	opened := false
	for i, a := range attempts {
		switch {
		case errors.Is(a.err, ErrWrongKey):
			refused = &attempts[i]
		case a.err != nil:
			return a.err
		case a.locked:
			opened = true
		}
	}
	if refused == nil {
		return nil
	}
	if !opened {
		return ErrWrongKey
	}
	return &FormatError{Part: refused.part, Offset: refused.offset, What: "the unlock key decrypts other parts of the file but not this one"}
}

func (f *keyFile) decryptDEK(name string, r *record, key Key) (secret, error) {
	if r == nil {
		return nil, nil
	}
	dek, err := r.appendDecrypt(nil, key.kek)
	if err != nil {
		return nil, ErrWrongKey
	}
	if len(dek) != keySize {
		return nil, f.headerError(name, fmt.Sprintf("its DEK has %d bytes, not %d", len(dek), keySize))
	}
	return hide(dek), nil
}

func (f *keyFile) usesFernet() bool {
	return f.current != nil && f.current.algorithm == algorithmFernet
}

// Locked reports whether the file was locked.
func (k NodeKey) Locked() bool { return k.locked }

// DEKsLocked reports whether the file had a DEK, and the unlock key locked each one. Anybody
// can remove a DEK from a locked file, or add an unlocked one.
func (k NodeKey) DEKsLocked() bool { return k.deksLocked }

// KEKVersion returns the value of the kek-version header, 0 without one.
func (k NodeKey) KEKVersion() uint64 { return k.kekVersion }

// NeedsRotation reports whether dockerd still has to give the raft log a new DEK.
func (k NodeKey) NeedsRotation() bool { return k.needsRotation }

// DEKs returns the keys of the raft log; a worker's set is empty.
func (k NodeKey) DEKs() DEKSet { return k.deks }

// ForFIPS returns the same key for a dockerd in FIPS mode (cluster ID "FIPS.…"). Lock and
// DEKSet.Encrypt then use Fernet, the only algorithm that FIPS mode accepts in a locked file and in
// the raft log. The need for Fernet can be detected in a locked file, but not in an unlocked one.
func (k NodeKey) ForFIPS() NodeKey {
	k.deks.fernet = true
	return k
}

// Signer returns the private key of the node for TLS, nil for the zero NodeKey.
// Unlike other values of this package, the result does not redact itself.
func (k NodeKey) Signer() crypto.Signer {
	if k.isZero() {
		return nil
	}
	return k.signer()
}

// PublicKey returns the public key that the node's certificate must contain. It
// fails only for the zero NodeKey.
func (k NodeKey) PublicKey() (crypto.PublicKey, error) {
	if k.isZero() {
		return nil, errNoNodeKey
	}
	return k.signer().Public(), nil
}

// Sign signs a SHA-256 digest with the node's private key, as the node does in
// TLS. It fails for the zero NodeKey.
func (k NodeKey) Sign(digest [sha256.Size]byte) ([]byte, error) {
	if k.isZero() {
		return nil, errNoNodeKey
	}
	return k.signer().Sign(rand.Reader, digest[:], crypto.SHA256)
}

func (k NodeKey) isZero() bool { return k.signer == nil }

// Info is the unencrypted metadata of a node key file.
type Info struct {
	Locked        bool   // the body or a DEK is encrypted
	KEKVersion    uint64 // 0 without a kek-version header
	Format        string // FormatPKCS1 or FormatPKCS8
	HasDEK        bool   // false in a worker's file
	HasPendingDEK bool   // a DEK rotation is in progress
	NeedsRotation bool   // dockerd still has to rotate the DEK
}

// InspectNodeKey reads the content of certificates/swarm-node.key without
// decrypting it. Its error is a *FormatError.
func InspectNodeKey(file []byte) (Info, error) {
	f, err := parseKeyFile(file)
	if err != nil {
		return Info{}, err
	}
	return Info{
		Locked:        f.locked(),
		KEKVersion:    f.kekVersion,
		Format:        f.format,
		HasDEK:        f.current != nil,
		HasPendingDEK: f.pending != nil,
		NeedsRotation: f.needsRotation,
	}, nil
}
