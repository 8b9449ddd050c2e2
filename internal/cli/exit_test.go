package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// An interruption must not hide a dockerd that is left stopped, or any other failure.
func TestInterrupted(t *testing.T) {
	stop := fmt.Errorf("stop dockerd: %w", context.Canceled)
	for name, c := range map[string]struct {
		err     error
		code    int
		printed string
	}{
		"and no more":          {fmt.Errorf("hold: %w", stop), exitInterrupted, "swarmdr: interrupted\n"},
		"with its kind":        {fmt.Errorf("back up m1: %w: %w", dockerd.ErrUnsafe, stop), exitInterrupted, "swarmdr: interrupted\n"},
		"all of them":          {errors.Join(stop, errors.Join(stop, nil)), exitInterrupted, "swarmdr: interrupted\n"},
		"and a failure":        {fmt.Errorf("copy: %w", errors.Join(stop, errors.New("close scratch: no room"))), exitInterrupted, "swarmdr: copy: stop dockerd: context canceled\n  close scratch: no room\n"},
		"a backup, still down": {errors.Join(stop, fmt.Errorf("%w: %w", snapshot.ErrEngineDown, errors.New("no room"))), exitEngine, "dockerd did not restart: no room"},
		"a recovery, still down": {
			fmt.Errorf("run: %w", errors.Join(stop, errors.Join(fmt.Errorf("%w: start dockerd on m2, which the recovery keeps stopped: %w", recovery.ErrLeftDown, engine.ErrUnavailable)))),
			exitEngine, "start dockerd on m2, which the recovery keeps stopped",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			err := interrupted(c.err)
			report(&terminal.Streams{Err: &out}, err)
			if code := exitCode(err); code != c.code {
				t.Errorf("exit code %d, want %d", code, c.code)
			}
			if !strings.Contains(out.String(), c.printed) || (c.code == exitInterrupted) == strings.Contains(out.String(), "hint:") {
				t.Errorf("printed\n%s", out.String())
			}
		})
	}
}

// Anyone with write access to a store can cause any number of errors.
func TestFailures(t *testing.T) {
	tier.Need(t, tier.Quick)
	var f errlist.List
	f.Add(nil)
	if f.Err() != nil {
		t.Error(f.Err())
	}
	f.Add(errors.New("first"))
	if got := f.Err(); got.Error() != "first" {
		t.Errorf("%q", got)
	}
	const many, printed = 100_000, 10
	began := time.Now()
	for i := range many {
		f.Add(fmt.Errorf("%d: %w", i, snapshot.ErrUntrusted))
	}
	err := f.Err()
	text := err.Error()
	if strings.Count(text, "\n") != printed || !strings.HasSuffix(text, fmt.Sprintf("and %d more like these", many+1-printed)) {
		t.Errorf("%q", text)
	}
	if exitCode(err) != exitDamaged || hint(err) == "" {
		t.Errorf("exit code %d", exitCode(err))
	}
	if took := time.Since(began); took > 30*time.Second { // nesting the errors in a loop takes minutes
		t.Errorf("it took %v", took)
	}
}
