// These tests cover the services and their data: volumes, databases and images.
package data_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
)

func TestMain(m *testing.M) {
	nodetest.HandleResticInit()
	e2e.Main(m)
}
