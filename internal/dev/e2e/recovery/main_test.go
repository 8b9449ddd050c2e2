// These tests cover the recovery of broken managers, a lost quorum and a lost swarm, also after an interruption.
package recovery_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
