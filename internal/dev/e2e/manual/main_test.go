// These tests cover the commands of the runbooks and the other documents.
package manual_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
