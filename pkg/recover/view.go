package recover

import "time"

// swarmView reads and awaits the live swarm, and unlocks the managers that it needs for an answer. It writes nothing in the
// journal.
type swarmView struct {
	*runState
	// asked is when the joined managers were last checked for locks, or when the step
	// began.
	asked time.Time
}

// beginStep postpones unlockJoined, which is only for a step that waits.
func (v *swarmView) beginStep() { v.asked = time.Now() }
