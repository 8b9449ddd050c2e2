// These tests cover the shipped log, timelines, rewinds, and the return of removed objects.
package history_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
