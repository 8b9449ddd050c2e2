package cli

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// A person is told what takes so long, and a script is not.
func TestTellOfWaiting(t *testing.T) {
	for _, c := range []struct {
		terminal bool
		takes    time.Duration
		said     bool
	}{{true, time.Second, false}, {true, time.Minute, true}, {false, time.Minute, false}} {
		synctest.Test(t, func(t *testing.T) {
			var said bytes.Buffer
			answered := startWaitNotice(&terminal.Streams{Err: &said, Terminal: c.terminal})
			time.Sleep(c.takes)
			answered()
			time.Sleep(time.Hour)
			if (said.String() == "asking dockerd, the other managers and the stores ...\n") != c.said {
				t.Errorf("%+v: %q", c, said.String())
			}
		})
	}
}
