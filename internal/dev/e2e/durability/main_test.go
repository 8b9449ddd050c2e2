// These tests check that hot backups and recoveries under load lose no acknowledged write.
package durability_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
