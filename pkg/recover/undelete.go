package recover

import (
	"context"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/undelete"
)

// Restoring deleted objects into a living swarm: [NewUndelete] plans, [RunUndelete] creates.
type (
	// UndeleteTarget is the swarm that objects are restored into.
	UndeleteTarget = undelete.Swarm
	// TargetObject is an object of the living swarm.
	TargetObject = undelete.Object
	// UndeleteOptions say what is restored, and where.
	UndeleteOptions = undelete.Options
	// Selection says what to restore.
	Selection = undelete.Selection
	// Undelete lists the objects to restore, with the token of the plan.
	Undelete = undelete.Plan
	// UndeleteItem is an object and what happens to it.
	UndeleteItem = undelete.Item
	// Fate is what happens to an object.
	Fate = undelete.Fate
)

// What happens to an object.
const (
	FateCreate    = undelete.FateCreate    // it is missing
	FateCreated   = undelete.FateCreated   // it was missing
	FateExists    = undelete.FateExists    // it still exists and is not touched
	FateRecreated = undelete.FateRecreated // another object with the same name and content exists
	FateRefused   = undelete.FateRefused   // it cannot come back
	FateOmitted   = undelete.FateOmitted   // it is a cluster volume, or a job that the caller did not name
)

// NewUndelete compares a state with the living swarm and changes nothing. Objects that
// cannot be restored are part of the answer, not an error. It returns ErrForeign for the
// state of another swarm, ErrNotInState for a name that is not in the state, and the errors
// of UndeleteTarget.
func NewUndelete(ctx context.Context, o UndeleteOptions) (*Undelete, error) {
	return undelete.NewPlan(ctx, o)
}

// RunUndelete creates the missing objects of the plan that token confirms. It returns
// ErrEvidenceChanged if the plan is another one by now. After an interruption, call it
// again: it creates the rest.
func RunUndelete(ctx context.Context, token string, o UndeleteOptions, progress func(string)) (*Undelete, error) {
	return undelete.Run(ctx, token, o, progress)
}
