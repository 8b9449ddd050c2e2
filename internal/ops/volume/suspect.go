package volume

import (
	"errors"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// ErrSuspect means that a backup differs so much from the last good one that a person must decide.
var ErrSuspect = errors.New("the backup is suspect")

// SuspectError is ErrSuspect or ErrDoubtRemains with the commands for its service.
type SuspectError struct {
	Err    error
	Remedy remedy.Remedy
}

func (e SuspectError) Error() string { return e.Err.Error() }
func (e SuspectError) Unwrap() error { return e.Err }

// SuspectRemedy takes a clause with the commands of the restore.
func SuspectRemedy(service string, restore remedy.Remedy) remedy.Remedy {
	return remedy.Say("If data is lost, run %s", restore).And(AcceptRemedy(service))
}

func AcceptRemedy(service string) remedy.Remedy {
	return remedy.RunAfter("Only if the data is right", remedy.Cmd("swarmdr volume backup", service, "--accept"))
}
