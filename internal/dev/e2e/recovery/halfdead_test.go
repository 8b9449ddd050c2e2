package recovery_test

import (
	"context"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestHalfDead recovers survivors after a failed manual recovery.
func TestHalfDead(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) { recoverHalfDead(t, c, failForce) })
}

// TestHalfUnlocked recovers survivors that were restarted, and hang in their unlock.
func TestHalfUnlocked(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockOnly, func(t *testing.T, c e2e.SwarmCase) { recoverHalfDead(t, c, hangUnlock) })
}

func recoverHalfDead(t *testing.T, c e2e.SwarmCase, try func(f *e2e.Fixture, survivor string, autolock bool)) {
	f, survivor, others, acked := establish(t, c.Lab(3, 0))
	f.Destroy(others...)
	try(f, survivor, c.Autolock)
	f.Start(others...) // new hosts
	f.BringBack(survivor, f.RecoverFlags(e2e.SwarmCase{Method: "auto"}, others), others)
	f.WantRecovered(survivor, acked)
}

// failForce follows Docker's guide. dockerd stops the node before it detects that the node is locked,
// or that the address is invalid (engine-facts 0.8).
func failForce(f *e2e.Fixture, survivor string, autolock bool) {
	f.Helper()
	c := f.Client(survivor)
	defer c.Close()
	address := f.Node(survivor).Address.String()
	if !autolock {
		address = "nowhere"
	}
	_, err := c.SwarmInit(f.Context(), client.SwarmInitOptions{ForceNewCluster: true, ListenAddr: "0.0.0.0:2377", AdvertiseAddr: address})
	if err == nil {
		f.Fatal("the force-new-cluster did not fail")
	}
	r, infoErr := c.Info(f.Context(), client.InfoOptions{})
	f.Logf("force-new-cluster: %v; the node is %q, id %q: %s, %v", err, r.Info.Swarm.LocalNodeState, r.Info.Swarm.NodeID, r.Info.Swarm.Error, infoErr)
}

// hangUnlock restarts the survivor and unlocks it: it waits for a leader.
func hangUnlock(f *e2e.Fixture, survivor string, _ bool) {
	f.Helper()
	f.Kill(survivor)
	f.Start(survivor)
	c := f.Client(survivor)
	defer c.Close()
	ctx, cancel := context.WithTimeout(f.Context(), 3*time.Second)
	defer cancel()
	if _, err := c.SwarmUnlock(ctx, client.SwarmUnlockOptions{Key: f.UnlockKey()}); err == nil || ctx.Err() == nil {
		f.Errorf("the unlock did not hang: %v", err)
	}
}
