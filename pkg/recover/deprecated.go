package recover

import "context"

// Former names of types.
type (
	// Deprecated: Use [RedirectResult].
	LedWorker = RedirectResult
	// Deprecated: Use [UndeleteTarget].
	Living = UndeleteTarget
	// Deprecated: Use [TargetObject].
	LivingObject = TargetObject
	// Deprecated: Use [SlowStatuser].
	Patient = SlowStatuser
	// Deprecated: Use [UndeleteItem].
	Undeleted = UndeleteItem
)

// Former names of constants.
const (
	// Deprecated: Use [FateRecreated].
	FateBack = FateRecreated
	// Deprecated: Use [FateExists].
	FateLives = FateExists
	// Deprecated: Use [FencedConfirmed].
	FencedWord = FencedConfirmed
	// Deprecated: Use [StaleNodes].
	Ghosts = StaleNodes
	// Deprecated: Use [StepRestoreLabels].
	StepDress = StepRestoreLabels
	// Deprecated: Use [StepLeaveForRewind].
	StepFence = StepLeaveForRewind
	// Deprecated: Use [StepRemoveStale].
	StepGhosts = StepRemoveStale
	// Deprecated: Use [StepVerify].
	StepProve = StepVerify
	// Deprecated: Use [StepVerifyRepair].
	StepServes = StepVerifyRepair
)

// Former names of errors.
var (
	// Deprecated: Use [ErrCAUnavailable].
	ErrCASilent = ErrCAUnavailable
	// Deprecated: Use [ErrClonedManager].
	ErrCopy = ErrClonedManager
	// Deprecated: Use [ErrManagersRunning].
	ErrGoesOn = ErrManagersRunning
	// Deprecated: Use [ErrObjectsMissing].
	ErrLost = ErrObjectsMissing
	// Deprecated: Use [ErrCatchingUp].
	ErrMoving = ErrCatchingUp
	// Deprecated: Use [ErrNoSpaceForCopy].
	ErrNoRoom = ErrNoSpaceForCopy
	// Deprecated: Use [ErrManagerUnreachable].
	ErrNoWay = ErrManagerUnreachable
	// Deprecated: Use [ErrNotInState].
	ErrNotHeld = ErrNotInState
	// Deprecated: Use [ErrSwarmContinued].
	ErrServed = ErrSwarmContinued
	// Deprecated: Use [ErrAmbiguousName].
	ErrSeveral = ErrAmbiguousName
	// Deprecated: Use [ErrNoManagerReachable].
	ErrSilent = ErrNoManagerReachable
	// Deprecated: Use [ErrLogPositionUnknown].
	ErrUnread = ErrLogPositionUnknown
)

// LeadWorker calls RedirectWorker.
//
// Deprecated: Use [RedirectWorker].
func LeadWorker(ctx context.Context, o WorkerOptions) (*RedirectResult, error) {
	return RedirectWorker(ctx, o)
}

// Follows calls HasQuorum.
//
// Deprecated: Use [HasQuorum].
func Follows(ctx context.Context, d Daemon) bool { return HasQuorum(ctx, d) }
