// These tests cover what quorum, status and notifications report about a swarm with faults.
package monitoring_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
