package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// testReleaseKilled kills a release just before and just after it starts dockerd. The agent starts the
// released dockerd, and does not stop it again.
func (h *heldSwarm) testReleaseKilled(record []byte) {
	name := h.held
	for _, start := range []string{"kill -9 $PPID", "\"$@\"; kill -9 $PPID"} {
		h.write(h.heldPath(name), string(record)) // as a recovery leaves it
		h.waitFor(name+" is stopped", func() bool { return h.isDown(name) })
		h.startsBy(name, start, func() {
			if out, stderr, code := h.try(name, "recover", "unfence"); code != -1 {
				h.Errorf("unfence was not killed: exit %d\n%s%s", code, out, stderr)
			}
		})
		h.waitFor(name+" is released by "+start, func() bool { return !h.isHeld(name) && !h.isDown(name) })
		h.wantPrinted(name, []string{"recover", "unfence"}, "is not kept stopped")
	}
}

// startsBy wraps the command that starts a node's dockerd in a shell script, which gets the command as
// its arguments. The running agent keeps its configuration.
func (a *agents) startsBy(name, words string, during func()) {
	a.Helper()
	was := a.base[name]
	script := filepath.Join(a.dir, "start")
	a.write(script, words+"\n")
	a.base[name] = strings.Replace(was, "start: [", fmt.Sprintf("start: [/bin/sh, %q, ", script), 1)
	a.configureOne(name, "  []\n")
	during()
	a.base[name] = was
	a.configureOne(name, "  []\n")
}

func (f *fixture) heldPath(name string) string {
	return filepath.Join(f.node(name).Dir(), "swarmdr", "held.json")
}

func (f *fixture) isHeld(name string) bool {
	_, err := os.Stat(f.heldPath(name))
	return err == nil
}
