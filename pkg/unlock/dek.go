package unlock

import "fmt"

var errUnencrypted = fmt.Errorf("%w: it is unencrypted, but dockerd encrypts every record", ErrCannotDecrypt)

// DEKSet holds the DEKs of a raft log: the current one and, during a rotation, the pending one. The
// zero DEKSet is empty, as on a worker.
type DEKSet struct {
	current secret
	pending secret
	fernet  bool
}

// Decrypt decrypts a record of the raft log, a marshalled MaybeEncryptedRecord. During a rotation a
// log has records of both DEKs, so it tries the pending and the current one. The result is a copy and
// may be empty.
//
// An empty set returns an unencrypted record as it is. A set with a DEK refuses it: a dockerd with a
// DEK encrypts everything, so somebody else wrote that record.
//
// Errors: ErrCannotDecrypt if no DEK decrypts it or the record is unencrypted, *FormatError for a
// malformed record.
func (d DEKSet) Decrypt(rec []byte) ([]byte, error) {
	return d.AppendDecrypt(nil, rec)
}

// AppendDecrypt is Decrypt that appends its result to dst.
func (d DEKSet) AppendDecrypt(dst, rec []byte) ([]byte, error) {
	r, err := parseRecord(rec)
	if err != nil {
		return nil, err
	}
	if !r.encrypted() && len(r.data) > 0 && !d.IsZero() {
		return nil, errUnencrypted
	}
	return r.appendDecrypt(dst, d.pending, d.current)
}

// Encrypt encrypts a record with the current DEK and a random nonce, and returns
// the marshalled MaybeEncryptedRecord. The algorithm is NaCl secretbox, or
// Fernet if the node key file used it or after NodeKey.ForFIPS.
//
// An empty set returns ErrNoDEK.
func (d DEKSet) Encrypt(plain []byte) ([]byte, error) {
	if d.IsZero() {
		return nil, ErrNoDEK
	}
	r, err := encryptRecord(d.algorithm(), plain, d.current)
	if err != nil {
		return nil, err
	}
	return r.marshal(), nil
}

// Len returns the number of DEKs: 0, 1, or 2 during a rotation.
func (d DEKSet) Len() int {
	n := 0
	for _, key := range []secret{d.pending, d.current} {
		if key != nil {
			n++
		}
	}
	return n
}

// IsZero reports whether the set is empty.
func (d DEKSet) IsZero() bool { return d.current == nil }

// HasPending reports whether a rotation is in progress.
func (d DEKSet) HasPending() bool { return d.pending != nil }

func (d DEKSet) algorithm() uint64 {
	if d.fernet {
		return algorithmFernet
	}
	return algorithmSecretbox
}
