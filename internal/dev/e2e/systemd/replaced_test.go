package systemd_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

const wasReplaced = "was replaced"

// verdictTimeout allows an agent several attempts to reach the other managers and the store.
const verdictTimeout = 2 * time.Minute

// isSoonTrue polls until verdictTimeout. Unlike require.Eventually, it lets the test continue after a failure.
func isSoonTrue(ok func() bool) bool {
	for deadline := time.Now().Add(verdictTimeout); !ok(); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// try logs a line that may fail, and returns its output and its exit code.
func (h agentHost) try(t *testing.T, line string) (string, int) {
	t.Helper()
	out, err := h.run("bash", "-c", "cd && "+line)
	code := exitCode(t, err)
	t.Logf("$ %s\n%s\n(exit code %d)", line, out, code)
	return out, code
}

func (h agentHost) swarmState() string {
	state, _ := h.run("docker", "info", "--format", "{{.Swarm.LocalNodeState}}")
	return state
}

func (h agentHost) findingCodes(t *testing.T) (codes []string) {
	s, _ := h.readStatus(t) // a host without a swarm has no findings
	for _, f := range s.Problems {
		codes = append(codes, f.Code)
	}
	return codes
}

// awaitReplaced returns the screen of status once the replacement is its only finding.
func (h agentHost) awaitReplaced(t *testing.T) string {
	t.Helper()
	return h.awaitVerdict(t, wasReplaced)
}

func (h agentHost) awaitVerdict(t *testing.T, verdict string) string {
	t.Helper()
	isReplaced := isSoonTrue(func() bool { return slices.Equal(h.findingCodes(t), []string{"host-replaced"}) })
	screen, code := h.try(t, "swarmdr status")
	if !isReplaced {
		t.Fatalf("status has the findings %q, want only host-replaced", h.findingCodes(t))
	}
	if code != 2 {
		t.Errorf("status exits with code %d, want 2", code)
	}
	wantContains(t, screen, verdict)
	return screen
}

func (h agentHost) wantUnlockRefused(t *testing.T) {
	t.Helper()
	if out, code := h.try(t, "swarmdr key unlock"); code == 0 || !strings.Contains(out, wasReplaced) {
		t.Error("key unlock does not refuse with the replacement as its reason")
	}
	if state := h.swarmState(); state != "locked" {
		t.Errorf("the replaced manager is %s, want locked", state)
	}
}

const presenceFile = "/var/lib/swarmdr/state/presence.json"

// showStanding logs the agent's record and its journal if the test has failed.
func (h agentHost) showStanding(t *testing.T) {
	if t.Failed() {
		h.try(t, "uname -n; cat "+presenceFile+"; journalctl --no-pager -n 60 -u swarmdr")
	}
}

// commandsBelow returns the commands that a screen prints below a label, as one pasted block.
func commandsBelow(t *testing.T, screen, label string) string {
	t.Helper()
	block := regexp.MustCompile(fmt.Sprintf(`(?m)^%s  .*\n((?: {%d,}.*\n)+)`, label, terminal.LabelWidth+1)).FindStringSubmatch(screen + "\n")
	if block == nil {
		t.Fatalf("the screen has no commands below %q:\n%s", label, screen)
	}
	return strings.Join(commandLines(block[1]), "\n")
}
