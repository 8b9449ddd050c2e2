package health

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/raftsize"
)

// checkJoins measures the raft snapshot only if a manager's Docker Engine version makes its size matter.
func (f *survey) checkJoins(ctx context.Context, o *Options) {
	if o.PatchedEngine || !slices.ContainsFunc(f.view.Voters, quorum.Voter.TruncatesSnapshots) {
		return
	}
	if o.SnapshotBytes != nil {
		f.snapshotBytes = o.SnapshotBytes(ctx, f.local.LogBytes)
	}
	f.view.JoinFault = quorum.JoinFault(f.view.Voters, f.snapshotBytes)
}

// A replay is repeated after replayAge, or when the size of the log has changed by replayGrowth.
const (
	replayAge    = 10 * time.Minute
	replayGrowth = 256 << 10
)

// snapshotMeter remembers the last replay of the log.
type snapshotMeter struct {
	at                   time.Time
	logBytes, stateBytes int64
}

// measure returns the size for quorum.JoinFault. It calls replay only if the sizes of the files leave the result open.
func (s *snapshotMeter) measure(ctx context.Context, dir string, logBytes int64, replay func(context.Context) (Members, error)) int64 {
	if logBytes < quorum.JoinLimit { // the log contains the whole state
		return logBytes
	}
	stored := raftsize.Stored(os.DirFS(dir))
	if stored >= quorum.JoinLimit {
		return stored
	}
	if time.Since(s.at) >= replayAge || max(logBytes-s.logBytes, s.logBytes-logBytes) >= replayGrowth {
		m, _ := replay(ctx) // an error leaves the size unknown
		*s = snapshotMeter{time.Now(), logBytes, m.StateBytes}
	}
	return s.stateBytes
}
