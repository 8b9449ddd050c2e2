package recover

import (
	"context"
	"slices"
)

// Problem is something that a finished recovery leaves to the operator. It is about a service or a
// node.
type Problem struct {
	Service string `json:"service,omitempty"`
	Node    string `json:"node,omitempty"`
	Reason  string `json:"reason"`
	Remedy  string `json:"remedy"`
	// Step is set if a step has failed. A repeated run tries it again.
	Step StepKind `json:"step,omitempty"`
	// Kind identifies the check that has found a problem of a node or a mount, so that a repeated check can
	// replace it. It is empty for other problems.
	Kind string `json:"kind,omitempty"`
}

// The values of Problem.Kind. They are stored in journals and never change.
const (
	problemNodeDown      = "node-down"
	problemNotRejoined   = "not-rejoined"
	problemDemotedDown   = "demoted-down"
	problemNoOverlay     = "no-overlay"
	problemOldAddresses  = "old-addresses"
	problemOutsideGossip = "outside-gossip"
	problemContainer     = "container-stopped"
	problemNotVerified   = "not-verified"
)

// NeedsRedirect reports whether it is about a worker that knows only the old addresses of the managers.
func (p Problem) NeedsRedirect() bool { return p.Kind == problemOldAddresses }

// replaceProblems stores the result of a check in place of its earlier result, which isOld selects.
func (r *runState) replaceProblems(ctx context.Context, isOld func(Problem) bool, found ...Problem) error {
	problems := append(slices.DeleteFunc(slices.Clone(r.journal.Problems), isOld), found...)
	if err := ctx.Err(); err != nil || slices.Equal(problems, r.journal.Problems) {
		return err
	}
	r.journal.Problems = problems
	return r.journal.save()
}

func hasKind(kind string) func(Problem) bool {
	return func(p Problem) bool { return p.Kind == kind }
}

// failedSteps returns the problems that a repeated run tries to solve.
func (j *Journal) failedSteps() []Problem {
	return slices.DeleteFunc(slices.Clone(j.Problems), func(p Problem) bool { return p.Step == "" })
}
