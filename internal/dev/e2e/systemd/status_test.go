package systemd_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func (h agentHost) readStatus(t *testing.T) (e2e.Status, error) {
	t.Helper()
	out, err := h.run("sh", "-c", "swarmdr status -o json 2>/dev/null")
	s := e2e.Status{Exit: exitCode(t, err)}
	if err := json.Unmarshal([]byte(out), &s); err != nil {
		return s, fmt.Errorf("status exits with code %d: %w", s.Exit, err)
	}
	return s, nil
}

func (h agentHost) awaitStatus(t *testing.T, what string, ok func(e2e.Status) bool) (s e2e.Status) {
	t.Helper()
	require.Eventually(t, what, func() (err error) {
		if s, err = h.readStatus(t); err == nil && !ok(s) {
			err = fmt.Errorf("status exits with code %d, and reports:\n%s", s.Exit, s.Findings())
		}
		if err != nil {
			time.Sleep(500 * time.Millisecond) // each try starts a program
		}
		return err
	})
	return s
}
