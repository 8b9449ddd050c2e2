package cli

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// The notice appears on a terminal only, and only after a delay.
func TestWaitNotice(t *testing.T) {
	for _, c := range []struct {
		terminal bool
		takes    time.Duration
		want     bool
	}{{true, time.Second, false}, {true, time.Minute, true}, {false, time.Minute, false}} {
		synctest.Test(t, func(t *testing.T) {
			var stderr bytes.Buffer
			answered := startWaitNotice(&terminal.Streams{Err: &stderr, Terminal: c.terminal})
			time.Sleep(c.takes)
			answered()
			time.Sleep(time.Hour)
			if (stderr.String() == "querying dockerd, the other managers and the stores ...\n") != c.want {
				t.Errorf("%+v: %q", c, stderr.String())
			}
		})
	}
}
