package backup

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// flakyManager stands for a swarm that loses its quorum between two times.
type flakyManager struct {
	volume.Manager
	policy      workload.Policy
	from, until time.Time
}

func (m *flakyManager) EditPolicy(_ context.Context, edit func(*workload.Policy) error) (bool, error) {
	if now := time.Now(); now.After(m.from) && now.Before(m.until) {
		return false, errors.New("no leader")
	}
	return true, edit(&m.policy)
}

func TestPauseEndsWithItsTurn(t *testing.T) {
	for outage, wantsError := range map[time.Duration]bool{15 * time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			held := turn{manager: &flakyManager{from: begin, until: begin.Add(outage)}, name: "run", holder: pauseHolder}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			require.NoError(t, held.take(ctx))
			err := held.keep(ctx, begin)
			if took := time.Since(begin); (err != nil) != wantsError || (took < turnTimeout) != wantsError {
				t.Errorf("with an outage of %s, the turn has ended after %s with %v", outage, took, err)
			}
		})
	}
}
