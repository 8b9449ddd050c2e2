// These tests cover cold and rolling backups of managers, their stores, and what a kill leaves behind.
package backups_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
