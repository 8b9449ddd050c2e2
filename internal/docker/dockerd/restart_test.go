package dockerd

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var errNoStart = errors.New("no disk space")

// brokenControl is a fake of a dockerd that does not start.
type brokenControl struct{}

func (brokenControl) Stop(context.Context) error  { return nil }
func (brokenControl) Start(context.Context) error { return errNoStart }

// leftStopped returns the Outage of a stopped dockerd, and its notices. If running is set, the record
// names this process. Otherwise it names an earlier process with the same pid.
func leftStopped(t *testing.T, running bool) (*Outage, *[]string) {
	t.Helper()
	start, err := StartTime(os.Getpid())
	require.NoError(t, err)
	if !running {
		start--
	}
	notices := &[]string{}
	o := &Outage{StateDir: t.TempDir(), Control: brokenControl{}, Notice: func(text string) { *notices = append(*notices, text) }}
	require.NoError(t, durable.WriteJSON(o.path(), record{PID: os.Getpid(), Start: start, Since: time.Now()}))
	return o, notices
}

// TestEnsureStarted: only ErrEngineDown asks the operator to start dockerd. That must not
// happen while another swarmdr exchanges its directories.
func TestEnsureStarted(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx     context.Context
		running bool
		want    error
	}{
		{t.Context(), true, ErrBusy},
		{canceled, true, context.Canceled},
		{t.Context(), false, snapshot.ErrEngineDown},
	} {
		o, _ := leftStopped(t, c.running)
		err := o.EnsureStarted(c.ctx)
		if !errors.Is(err, c.want) || c.running && errors.Is(err, snapshot.ErrEngineDown) {
			t.Errorf("got %v, want %v", err, c.want)
		}
	}
}

// TestTakeOverKeepsGuardsAway: a recovery continues without a dockerd that does not start,
// unless another swarmdr works on it. No guard starts dockerd meanwhile.
func TestTakeOverKeepsGuardsAway(t *testing.T) {
	o, notices := leftStopped(t, true)
	if err := o.TakeOver(t.Context()); !errors.Is(err, ErrBusy) || len(*notices) > 0 {
		t.Errorf("beside a running process: %v, %q", err, *notices)
	}
	o, notices = leftStopped(t, false)
	if err := o.TakeOver(t.Context()); err != nil || len(*notices) != 1 || !strings.HasSuffix((*notices)[0], errNoStart.Error()) {
		t.Errorf("dockerd does not start: %v, %q", err, *notices)
	}
	if _, err := o.RestartAfterCrash(t.Context(), false); !errors.Is(err, ErrBusy) {
		t.Errorf("a guard: %v", err)
	}
}
