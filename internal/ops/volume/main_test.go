package volume_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

type (
	world = volumetest.World
	files = volumetest.Files
)

var newWorld = volumetest.NewWorld
