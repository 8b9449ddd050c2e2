package volume

import (
	"crypto/sha256"
	"errors"
	"fmt"
)

// UnconfirmedError is returned by a restore or a removal that needs this Token in its options.
type UnconfirmedError struct{ Token string }

// ErrUnconfirmed is the cause of an UnconfirmedError.
var ErrUnconfirmed = errors.New("nothing was changed, because this command needs a confirmation")

func (UnconfirmedError) Error() string { return ErrUnconfirmed.Error() }

func (UnconfirmedError) Unwrap() error { return ErrUnconfirmed }

// Confirm compares a token with a digest of what is about to be done.
func Confirm(given, kind string, actions []string) error {
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %q", kind, actions))
	if token := fmt.Sprintf("%.5x", digest); given != token {
		return UnconfirmedError{token}
	}
	return nil
}
