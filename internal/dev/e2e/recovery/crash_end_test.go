package recovery_test

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// restartHint is printed when a run cannot free a port by itself.
const restartHint = "hint: the port is usually in use by dockerd itself. Restart dockerd on that host, and run the same command again"

// maxHints limits how often the simulated operator follows a hint.
const maxHints = 3

// finish runs the recovery to completion, following its hints as an operator would.
func (c *crash) finish() string {
	c.Helper()
	out, stderr, code := c.Try(c.host, c.run...)
	for code != 0 && c.followRestartHint(stderr) {
		out, stderr, code = c.Try(c.host, c.run...)
	}
	if code != 0 {
		c.Fatalf("on %s: exit %d\n%s%s", c.host, code, out, stderr)
	}
	return out
}

// followRestartHint restarts a dockerd that the run cannot restart, if the hint asks for it.
func (c *crash) followRestartHint(stderr string) bool {
	c.Helper()
	if c.away == "" || c.told == maxHints || !strings.Contains(stderr, restartHint) {
		return false
	}
	c.told++
	c.Logf("restarting %s as the hint asks:\n%s", c.away, stderr)
	c.Kill(c.away)
	c.Start(c.away)
	return true
}

// heard returns the lines that a run prints. It follows instructions for other hosts at once, because
// the run may block on them while the test waits for the run.
func (c *crash) heard(stderr io.Reader) <-chan string {
	lines := make(chan string, 1000)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(stderr); s.Scan(); {
			c.unlockIfAsked(s.Text())
			lines <- s.Text()
		}
	}()
	return lines
}

// unlockIfAsked unlocks a promoted worker, which the run cannot reach.
func (c *crash) unlockIfAsked(progress string) {
	c.Helper()
	if name, _, down := strings.Cut(progress, " is down. Start dockerd on that host"); down {
		c.Log(progress)
		c.Unlock(name)
	}
}

// wantNothingPrepared checks that the interrupted runs left only one renamed old directory, and no
// plaintext key.
func (c *crash) wantNothingPrepared() {
	c.Helper()
	found, err := filepath.Glob(c.Node(c.host).SwarmDir() + ".*")
	c.Check(err)
	for _, path := range found {
		if !strings.Contains(path, ".swarmdr-old-") {
			c.Errorf("left: %s", path)
		}
	}
	if len(found) > 1 {
		c.Errorf("more than one kept directory: %v", found)
	}
	keys, err := filepath.Glob(c.Node(c.host).SwarmDir() + "*/certificates/swarm-node.key")
	c.Check(err)
	for _, path := range keys {
		key, err := os.ReadFile(path)
		c.Check(err)
		if c.Lab.Autolock() && !strings.Contains(string(key), "ENCRYPTED") {
			c.Errorf("%s lies in clear", path)
		}
	}
}
