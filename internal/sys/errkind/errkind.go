// Package errkind names the causes of errors on which callers decide, so that none has to search a message.
//
// The package that talks to an outside program sets the kind. Between processes and in records, the kind is an optional
// field beside the message.
package errkind

import "errors"

// Kind is a sentinel error with a stable name in JSON. The zero value means that the cause is not known.
type Kind string

// The kinds. Their values are stored, and read by other releases.
const (
	// DiskFull means that a node has no space for its own temporary files, cache or state.
	DiskFull Kind = "disk-full"
	// StoreFull means that a store has refused a write for lack of space.
	StoreFull Kind = "store-full"
	// KeysRejected means that the server of a bucket does not accept the keys for any request.
	KeysRejected Kind = "keys-rejected"
	// CapReached means that a provider refuses requests above a limit of the account, for storage or for downloads.
	CapReached Kind = "cap-reached"
	// NameUnresolved means that DNS has no address for the server of a bucket, or does not answer.
	NameUnresolved Kind = "name-unresolved"
	// NoLog means that a node is a worker, and so has no raft log.
	NoLog Kind = "no-log"
	// UploadFailed means that restic has failed during a backup, and may have left data in the store.
	UploadFailed Kind = "upload-failed"
)

// byPrecedence decides for an error with several kinds, such as that of several stores.
var byPrecedence = []Kind{DiskFull, StoreFull, KeysRejected, CapReached, NameUnresolved, NoLog, UploadFailed}

func (k Kind) Error() string { return string(k) }

// Of returns the kind of an error. It ignores the kinds of later releases.
func Of(err error) Kind {
	for _, k := range byPrecedence {
		if errors.Is(err, k) {
			return k
		}
	}
	return ""
}

// Wrap returns an error of kind k with the message of err, or nil for nil.
func (k Kind) Wrap(err error) error {
	if k == "" || err == nil {
		return err
	}
	return kindError{err, k}
}

// New returns an error of kind k with a message from another process.
func (k Kind) New(text string) error { return k.Wrap(errors.New(text)) }

type kindError struct {
	error
	kind Kind
}

func (e kindError) Unwrap() error        { return e.error }
func (e kindError) Is(target error) bool { return target == error(e.kind) }
