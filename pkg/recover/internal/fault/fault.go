// Package fault holds the errors that the parts of a recovery share. Package recover
// exports them and documents which of its functions return them.
package fault

import (
	"errors"
	"fmt"
)

var (
	ErrTimeout         = errors.New("timed out")
	ErrOtherSwarm      = errors.New("the Docker host is in another swarm")
	ErrEvidenceChanged = errors.New("the swarm has changed since the plan was made")
	ErrLeftDown        = errors.New("dockerd is still stopped")
)

// LeftDown adds ErrLeftDown to the error of a start. It returns nil for nil.
func LeftDown(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: start dockerd on this host: %w", ErrLeftDown, err)
}
