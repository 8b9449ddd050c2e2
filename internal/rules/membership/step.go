package membership

import (
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Kind is the type of a step. The names are stable, because metrics and labels use them.
type Kind string

// The kinds of steps. A replacement has the first seven, in this order.
const (
	Restart Kind = "restart" // the dockerd of a spare that would dial a lost manager
	Demote  Kind = "demote"  // an unreachable voter
	Promote Kind = "promote" // a spare
	Confirm Kind = "confirm" // a new manager, which is no longer a spare
	Remove  Kind = "remove"  // the node object of a replaced manager
	Rejoin  Kind = "rejoin"  // a replaced host that is back
	Adopt   Kind = "adopt"   // that host as a spare

	Retire   Kind = "retire"   // a surplus running voter becomes a spare
	Evict    Kind = "evict"    // a node whose promotion failed
	Separate Kind = "separate" // a manager and the worker that got its certificate
	Forget   Kind = "forget"   // a replaced host that needs nothing more
)

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{Restart, Demote, Promote, Confirm, Remove, Rejoin, Adopt, Retire, Evict, Separate, Forget}
}

// Step is one change. Steps are idempotent.
type Step struct {
	Kind   Kind   `json:"kind"`
	NodeID string `json:"node_id"`
	// Other is the old node ID for Adopt, and the worker's for Separate.
	Other string `json:"other,omitempty"`
	// Drain means that Confirm drains the node, as all other managers are drained.
	Drain bool   `json:"drain,omitempty"`
	Text  string `json:"text"`
	// Unlabel means that Confirm removes a spare label.
	Unlabel bool `json:"unlabel,omitempty"`
	// Attention means that Text names services that an operator should look after.
	Attention bool `json:"attention,omitempty"`
	// AddLabels and DropLabels are for Relabel. The journal does not need them, as an
	// interrupted step is decided again.
	AddLabels  map[string]string `json:"-"`
	DropLabels map[string]string `json:"-"`
}

// Decision is the next step, or why there is none. The zero value means that the swarm is in the
// desired state.
type Decision struct {
	Step *Step `json:"step,omitempty"`
	// Wait is why nothing happens now. Until is the end of the wait, or zero if it is unknown.
	Wait  string    `json:"wait,omitempty"`
	Until time.Time `json:"until,omitzero"`
	// Stuck means that waiting does not help: an operator has to act.
	Stuck bool `json:"stuck,omitempty"`
	// cause has the parts of Wait, if that ends with a remedy.
	cause trouble
}

// trouble is a problem that needs an operator. The zero value is none.
type trouble struct {
	problem string
	steps   remedy.Remedy
}

func troublef(format string, args ...any) trouble {
	return trouble{problem: fmt.Sprintf(format, args...)}
}

// say adds a step to the remedy.
func (t trouble) say(format string, args ...any) trouble {
	t.steps = t.steps.Say(format, args...)
	return t
}

func (t trouble) String() string { return remedy.Verbatim(t.problem).And(t.steps).String() }

// trouble returns why the decision waits.
func (d Decision) trouble() trouble {
	if d.cause.String() != d.Wait { // another reason has taken its place
		return trouble{problem: d.Wait}
	}
	return d.cause
}

// fix adds a remedy to the reason for the wait.
func (d Decision) fix(steps remedy.Remedy) Decision {
	d.cause = trouble{d.Wait, steps}
	d.Wait = d.cause.String()
	return d
}

// Due reports whether there is a step to take now.
func (d Decision) Due() bool { return d.Step != nil && d.Wait == "" }

// Idle reports whether there is neither a step nor a reason to wait.
func (d Decision) Idle() bool { return d.Step == nil && d.Wait == "" }

// String returns the decision as a sentence.
func (d Decision) String() string {
	switch {
	case d.Idle():
		return "nothing to do"
	case d.Due():
		return d.Step.Text
	}
	text := "wait"
	if !d.Until.IsZero() {
		text += " until " + units.Time(d.Until)
	}
	text += ": " + d.Wait
	if d.Step != nil {
		text += "; then " + d.Step.Text
	}
	return text
}

func step(kind Kind, nodeID, format string, args ...any) Decision {
	return Decision{Step: &Step{Kind: kind, NodeID: nodeID, Text: fmt.Sprintf(format, args...)}}
}

func wait(format string, args ...any) Decision { return Decision{Wait: fmt.Sprintf(format, args...)} }

func stuck(format string, args ...any) Decision {
	return Decision{Wait: fmt.Sprintf(format, args...), Stuck: true}
}
