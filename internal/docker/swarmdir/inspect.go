package swarmdir

import (
	"context"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Inspect is snapshot.Inspect. It reads a live directory again if something seems wrong:
// the engine may be writing.
func (s *Source) Inspect(ctx context.Context, o snapshot.InspectOptions) (*snapshot.Inspection, error) {
	for try := 1; ; try++ {
		report, err := snapshot.Inspect(s, o)
		settled := err != nil || report.Verdict == snapshot.StatusOK || report.Verdict == snapshot.StatusLocked
		if settled || !s.Live || try == 4 {
			return report, err
		}
		if await.Sleep(ctx, time.Duration(try)*100*time.Millisecond) != nil {
			return nil, ctx.Err()
		}
	}
}
