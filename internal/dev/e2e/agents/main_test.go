// These tests cover the agent, its setup and upgrade, and the autopilot.
package agents_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
