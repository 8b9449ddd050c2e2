package membership

import (
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Kind says what a step does. The names are stable: metrics and labels have them.
type Kind string

// The kinds of steps. A replacement has the first seven, in this order.
const (
	Restart Kind = "restart" // the dockerd of a spare that would dial a lost manager
	Demote  Kind = "demote"  // a voter that is away
	Promote Kind = "promote" // a spare
	Confirm Kind = "confirm" // a manager is no spare any more
	Remove  Kind = "remove"  // the node object of a replaced manager
	Rejoin  Kind = "rejoin"  // a replaced host that is back
	Adopt   Kind = "adopt"   // that host as a spare

	Retire   Kind = "retire"   // a running voter that is one too many becomes a spare
	Evict    Kind = "evict"    // a node whose promotion failed
	Separate Kind = "separate" // a manager and the worker that got its certificate
	Forget   Kind = "forget"   // a replaced host that needs nothing more
)

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{Restart, Demote, Promote, Confirm, Remove, Rejoin, Adopt, Retire, Evict, Separate, Forget}
}

// Step is one change. Each can run twice.
type Step struct {
	Kind   Kind   `json:"kind"`
	NodeID string `json:"node_id"`
	// Other is the old node id for Adopt, and the worker's for Separate.
	Other string `json:"other,omitempty"`
	// Drain says that Confirm drains the node, as all other managers are drained.
	Drain bool   `json:"drain,omitempty"`
	Text  string `json:"text"`
	// Unlabel says that Confirm removes a spare label.
	Unlabel bool `json:"unlabel,omitempty"`
	// Attention says that Text names services that an operator should look after.
	Attention bool `json:"attention,omitempty"`
	// AddLabels and DropLabels are for Relabel. The journal does not need them, as an
	// interrupted step is decided again.
	AddLabels  map[string]string `json:"-"`
	DropLabels map[string]string `json:"-"`
}

// Decision is the next step, or why there is none. The zero value means that the swarm
// has the wanted shape.
type Decision struct {
	Step *Step `json:"step,omitempty"`
	// Wait is why nothing happens now. Until is when that ends, zero if nobody knows.
	Wait  string    `json:"wait,omitempty"`
	Until time.Time `json:"until,omitzero"`
	// Stuck says that waiting does not help: an operator has to act.
	Stuck bool `json:"stuck,omitempty"`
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
