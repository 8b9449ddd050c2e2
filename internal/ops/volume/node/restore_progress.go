package node

import "strings"

// These words mark the steps that every restore has. They are part of the protocol and must not change, because earlier
// releases send and relay a step only as text.
const (
	stepLoading   = "loading "
	stepRestoring = "restoring "
	stepMoving    = "moving "
	stepIntoPlace = " into place"
)

// IsRoutineStep reports whether a step is the usual progress of a restore, as opposed to a wait or a warning.
func IsRoutineStep(step string) bool {
	isMove := strings.HasPrefix(step, stepMoving) && strings.HasSuffix(step, stepIntoPlace)
	return isMove || strings.HasPrefix(step, stepLoading) || strings.HasPrefix(step, stepRestoring)
}
