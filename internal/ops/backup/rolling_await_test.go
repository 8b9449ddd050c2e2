package backup

import (
	"context"
	"errors"
	"testing"
)

func TestPollKeepsTheReasonAfterATimeout(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	reason := errors.New("the node is down")
	attempts := 0
	err := poll(ctx, func() error {
		attempts++
		if attempts == 1 {
			return reason
		}
		cancel()
		return ctx.Err()
	})
	if !errors.Is(err, ErrNotUp) || !errors.Is(err, reason) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
