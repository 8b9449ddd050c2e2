package unlock

import (
	"errors"
	"fmt"
)

var (
	// ErrLocked is returned by OpenNodeKey for a locked node key file and the zero
	// Key.
	ErrLocked = errors.New("node key is locked and no unlock key was given")

	// ErrWrongKey is returned by OpenNodeKey if the unlock key decrypts no part of a locked node key
	// file. A file without DEK headers (a worker's) has no authenticated part, so a damaged body
	// causes the same error.
	ErrWrongKey = errors.New("unlock key does not decrypt the node key")

	// ErrCannotDecrypt is returned by DEKSet.Decrypt when no DEK of the set decrypts a well-formed
	// record.
	ErrCannotDecrypt = errors.New("no DEK decrypts the record")

	// ErrNoDEK is returned by DEKSet.Encrypt when the set is empty.
	ErrNoDEK = errors.New("there is no DEK to encrypt with")

	errNoNodeKey = errors.New("the node key is empty")
)

// FormatError describes what is malformed or damaged in a node key file or in an encrypted record. It
// is returned by OpenNodeKey, InspectNodeKey and DEKSet.Decrypt, and contains no key material.
type FormatError struct {
	// Part is "file", "PEM block", "key body", "record", or "header " and the
	// name of a PEM header.
	Part string
	// Offset is where the part begins, in bytes from the start of the file. For
	// Part "record" it is the position of the fault in the record.
	Offset int
	// What describes the fault.
	What string
}

func (e *FormatError) Error() string {
	return fmt.Sprintf("read %s at byte %d: %s", e.Part, e.Offset, e.What)
}

// KeyFormatError explains why a text or a byte string is not an unlock key. It is returned by
// ParseKey, FindKey, NewKey and NodeKey.Lock, and never quotes the input.
type KeyFormatError struct {
	Reason string
}

func (e *KeyFormatError) Error() string {
	return "parse unlock key: " + e.Reason
}
