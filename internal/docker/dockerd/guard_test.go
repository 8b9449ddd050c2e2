package dockerd

import (
	"context"
	"errors"
	"testing"
)

// A guard exits when its context is canceled, as at a host shutdown, whether it is waiting for its
// backup or for its next attempt. The record stays for the next run.
func TestGuardExits(t *testing.T) {
	t.Run("while it waits for the backup", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		o, _ := leftStopped(t, true)
		if err := o.RunGuard(ctx, false); !errors.Is(err, context.Canceled) {
			t.Errorf("exited with %v", err)
		}
	})
	t.Run("between two tries", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		o, _ := leftStopped(t, false)
		tries := 0
		o.Notice = func(string) { tries++; cancel() }
		if err := o.RunGuard(ctx, false); !errors.Is(err, errNoStart) || tries != 1 {
			t.Errorf("after %d tries: %v", tries, err)
		}
		if since, err := OutageSince(o.StateDir); err != nil || since.IsZero() {
			t.Errorf("the record is gone: %v", err)
		}
	})
}

// TestGuardUnit: systemd refuses a second unit of the same name, and a recovery may stop dockerd
// twice.
func TestGuardUnit(t *testing.T) {
	if first, second := guardUnit(), guardUnit(); first == second {
		t.Errorf("both guards of a process are %s", first)
	}
}
