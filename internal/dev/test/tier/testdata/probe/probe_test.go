package probe

import (
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestMain(m *testing.M) {
	if os.Getenv("PROBE") == "main" {
		tier.DisableCache()
	}
	os.Exit(m.Run())
}

func TestProbe(t *testing.T) {
	switch os.Getenv("PROBE") {
	case "missing":
		tier.NeedCommands(t, "no-such-program")
	case "test":
		tier.DisableCache()
	}
}
