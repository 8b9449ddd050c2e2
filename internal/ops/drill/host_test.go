package drill

import (
	"context"
	"errors"
	"testing"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// recovery.ErrLeftDown would prompt an operator to start dockerd on the real manager.
func TestNoEngineIsLeftDown(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for ctx, want := range map[context.Context]error{interrupted: context.Canceled, t.Context(): ErrHost} {
		err := new(isolatedHost).explain(ctx, errors.Join(want, recovery.ErrLeftDown))
		if !errors.Is(err, want) || errors.Is(err, recovery.ErrLeftDown) {
			t.Errorf("%v; want %v alone", err, want)
		}
	}
}
