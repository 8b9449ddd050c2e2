package backup

import (
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// RollResult lists the managers in the order of their backups.
type RollResult struct {
	Begun    time.Time       `json:"begun"`
	Took     time.Duration   `json:"took_ns"`
	Mode     snapshot.Mode   `json:"mode"`
	Managers []ManagerResult `json:"managers"`
}

// State is the state of one manager.
type State string

// The states. A manager that is StateDone or StateRecent has a snapshot.
const (
	StateDone        State = "done"
	StateRecent      State = "recent"      // skipped: its newest snapshot is young enough
	StateFailed      State = "failed"      // begun, and perhaps not up again
	StateUnreachable State = "unreachable" // from the beginning, so it was skipped
	StateWaiting     State = "waiting"     // not begun
)

// ManagerResult is the result for one manager.
type ManagerResult struct {
	NodeID   string        `json:"node_id"`
	Hostname string        `json:"hostname"`
	State    State         `json:"state"`
	Mode     snapshot.Mode `json:"mode,omitempty"` // empty until its backup begins
	Snapshot string        `json:"snapshot,omitempty"`
	Down     time.Duration `json:"down_ns,omitempty"` // how long its dockerd was down
	Took     time.Duration `json:"took_ns,omitempty"` // until the next backup could begin
	// Up is true if the manager was seen reachable and caught up after its backup.
	Up    bool   `json:"up,omitempty"`
	Error string `json:"error,omitempty"`
	Decision
}

// StoppedError means that Roll ended early because something was wrong or
// unclear.
type StoppedError struct {
	Hostname string
	NotBegun []string // host names
	Exit     int      // exit code of that manager's backup, 0 if unknown
	Err      error
}

func (e *StoppedError) Error() string {
	text := fmt.Sprintf("stopped at %s: %v", e.Hostname, e.Err)
	if len(e.NotBegun) > 0 {
		text += "; not started: " + strings.Join(e.NotBegun, ", ")
	}
	return text
}

// Unwrap returns the reason.
func (e *StoppedError) Unwrap() error { return e.Err }

// in returns the host names of the managers in a state.
func (r *RollResult) in(s State) []string {
	var names []string
	for _, m := range r.Managers {
		if m.State == s {
			names = append(names, m.Hostname)
		}
	}
	return names
}
