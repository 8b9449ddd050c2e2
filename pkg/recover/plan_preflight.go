package recover

import (
	"context"
	"slices"
)

// Preflighter is a Control that can check whether dockerd would start after a stop.
type Preflighter interface {
	// Preflight changes nothing. Its error describes what to fix.
	Preflight(ctx context.Context) error
}

// Preflight asks c, if it is a Preflighter and the plan restarts this host's dockerd. Run calls it
// before it begins a recovery.
func (p *Plan) Preflight(ctx context.Context, c Control) error {
	restarts := func(s Step) bool { return s.Kind == StepStop || s.Kind == StepAside || s.Kind == StepFailover }
	if checker, ok := c.(Preflighter); ok && slices.ContainsFunc(p.Steps, restarts) {
		return checker.Preflight(ctx)
	}
	return nil
}

type stopChecker interface {
	CheckStop(ctx context.Context) error
}

// checkStop returns the error with which c would refuse to stop dockerd, if c supports that check.
// Call it before the journal records a stop.
func checkStop(ctx context.Context, c Control) error {
	if checker, ok := c.(stopChecker); ok {
		return checker.CheckStop(ctx)
	}
	return nil
}
