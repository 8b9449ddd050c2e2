package recovery_test

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// testReleaseKilled kills a release just before and just after it starts dockerd. The agent starts the
// released dockerd, and does not stop it again.
func (h *heldSwarm) testReleaseKilled(record []byte) {
	name := h.held
	for _, start := range []string{"kill -9 $PPID", "\"$@\"; kill -9 $PPID"} {
		h.Write(h.HeldPath(name), string(record)) // as a recovery leaves it
		h.WaitFor(name+" is stopped", func() bool { return isDown(h.Agents.Fixture, name) })
		startsBy(h.Agents, name, start, func() {
			if out, stderr, code := h.Try(name, "recover", "unfence"); code != -1 {
				h.Errorf("unfence was not killed: exit %d\n%s%s", code, out, stderr)
			}
		})
		h.WaitFor(name+" is released by "+start, func() bool { return !h.IsHeld(name) && !isDown(h.Agents.Fixture, name) })
		h.WantPrinted(name, []string{"recover", "unfence"}, "is not kept stopped")
	}
}

// startsBy wraps the command that starts a node's dockerd in a shell script, which gets the command as
// its arguments. The running agent keeps its configuration.
func startsBy(a *e2e.Agents, name, words string, during func()) {
	a.Helper()
	was := a.Base[name]
	script := filepath.Join(a.Dir, "start")
	a.Write(script, words+"\n")
	a.Base[name] = strings.Replace(was, "start: [", fmt.Sprintf("start: [/bin/sh, %q, ", script), 1)
	a.ConfigureOne(name, "  []\n")
	during()
	a.Base[name] = was
	a.ConfigureOne(name, "  []\n")
}
