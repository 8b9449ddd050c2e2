// These tests cover unlock keys, certificates and the recovery kit.
package keys_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
