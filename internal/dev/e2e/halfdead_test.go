package e2e

import (
	"context"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestHalfDead recovers survivors after a failed manual recovery.
func TestHalfDead(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, func(t *testing.T, c swarmCase) { recoverHalfDead(t, c, (*fixture).failForce) })
}

// TestHalfUnlocked recovers survivors that were restarted, and hang in their unlock.
func TestHalfUnlocked(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, labtest.Engines(t), autolockOnly, func(t *testing.T, c swarmCase) { recoverHalfDead(t, c, (*fixture).hangUnlock) })
}

func recoverHalfDead(t *testing.T, c swarmCase, try func(f *fixture, survivor string, autolock bool)) {
	f, survivor, others, acked := establish(t, c.lab(3, 0))
	f.destroy(others...)
	try(f, survivor, c.autolock)
	f.start(others...) // new hosts
	f.bringBack(survivor, f.recoverFlags(swarmCase{method: "auto"}, others), others)
	f.wantRecovered(survivor, acked)
}

// failForce follows Docker's guide. dockerd stops the node before it detects that the node is locked,
// or that the address is invalid (engine-facts 0.8).
func (f *fixture) failForce(survivor string, autolock bool) {
	f.Helper()
	c := f.client(survivor)
	defer c.Close()
	address := f.node(survivor).Address.String()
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
func (f *fixture) hangUnlock(survivor string, _ bool) {
	f.Helper()
	f.kill(survivor)
	f.start(survivor)
	c := f.client(survivor)
	defer c.Close()
	ctx, cancel := context.WithTimeout(f.Context(), 3*time.Second)
	defer cancel()
	if _, err := c.SwarmUnlock(ctx, client.SwarmUnlockOptions{Key: f.unlockKey()}); err == nil || ctx.Err() == nil {
		f.Errorf("the unlock did not hang: %v", err)
	}
}
