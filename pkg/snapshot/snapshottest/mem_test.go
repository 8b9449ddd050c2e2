package snapshottest_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

func TestMem(t *testing.T) {
	tier.Need(t, tier.Quick)
	snapshottest.Run(t, func(*testing.T) snapshot.Store { return snapshottest.NewMem() })
}
