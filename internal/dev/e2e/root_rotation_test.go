package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestRootRotation loses the quorum while a CA rotation waits for a worker that is down. It runs with
// valid and with expired certificates.
func TestRootRotation(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, func(t *testing.T, c swarmCase) {
		t.Run("expired", func(t *testing.T) { rotateAndLose(t, c, true) })
		t.Run("valid", func(t *testing.T) {
			tier.Need(t, tier.Matrix)
			rotateAndLose(t, c, false)
		})
	}, "rebuild", "force-new-cluster")
}

func rotateAndLose(t *testing.T, c swarmCase, expired bool) {
	f := newFixture(t, c.lab(3, 2))
	f.populate("m1")
	f.hangRotation("m1")
	acked := f.secrets("m1", "acked", 3)
	f.kill("m1", "m2", "m3")
	survivor := f.newest()
	others := f.others(survivor)
	f.lose(others)
	cluster := f.clusterOf(survivor)
	if expired {
		f.dateRotated(survivor, &cluster.RootCA, time.Now().Add(-time.Minute)) // the CA is younger than an hour
	}
	f.start("m1", "m2", "m3")

	f.bringBack(survivor, f.recoverFlags(c, others), others)
	f.wantRecovered(survivor, acked, quorum.CodeRotation) // once the swarm has declared w2 down
	f.wantReady(survivor, "w1")
	if !f.rotating(survivor) {
		t.Error("the rotation did not wait for w2")
	}
	f.endRotation(survivor, cluster.RootCA.RootRotation.CACert)
	f.workerAgain(survivor, "w1") // with a join token of the new CA
	f.kill(survivor)
	f.start(survivor)
	f.unlocked(survivor, c.autolock)
	f.wantManagers(survivor)
}

// hangRotation begins to rotate the CA while w2 is down, and returns when all
// others have their certificates of the new one.
func (f *fixture) hangRotation(manager string) {
	f.Helper()
	f.kill("w2")
	c := f.client(manager)
	defer c.Close()
	f.updateSwarm(c, client.SwarmUpdateOptions{Spec: swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: 1}}})
	for _, name := range []string{"m1", "m2", "m3", "w1"} {
		f.waitFor(name+" has a certificate of the new CA", func() bool { return bytes.Count(f.certFile(name), []byte("BEGIN")) == 2 })
	}
	if !f.rotating(manager) {
		f.Fatal("the rotation does not wait for w2")
	}
}

func (f *fixture) certFile(name string) []byte {
	f.Helper()
	file, err := os.ReadFile(filepath.Join(f.node(name).SwarmDir(), "certificates/swarm-node.crt"))
	f.check(err)
	return file
}

func (f *fixture) rotating(manager string) bool {
	f.Helper()
	c := f.client(manager)
	defer c.Close()
	r, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.check(err)
	return r.Swarm.RootRotationInProgress
}

// dateRotated is like date, for a certificate from the new CA with its cross-signed intermediate.
func (f *fixture) dateRotated(name string, root *api.RootCA, until time.Time) {
	f.Helper()
	next := root.RootRotation
	f.dateBy(name, next.CrossSignedCACert, next.CAKey, until)
	path := filepath.Join(f.node(name).SwarmDir(), "certificates/swarm-node.crt")
	f.check(os.WriteFile(path, append(f.certFile(name), next.CrossSignedCACert...), 0o644))
}

// endRotation brings w2 up and waits until all nodes trust the new CA alone.
func (f *fixture) endRotation(manager string, root []byte) {
	f.Helper()
	f.start("w2")
	f.wantReady(manager, "w2")
	f.waitFor("the rotation ends", func() bool { return !f.rotating(manager) })
	for _, n := range f.lab.Nodes() {
		f.waitFor(n.Name+" trusts the new CA", func() bool {
			file, err := os.ReadFile(filepath.Join(n.SwarmDir(), "certificates/swarm-root-ca.crt"))
			return err == nil && strings.TrimSpace(string(file)) == strings.TrimSpace(string(root))
		})
		f.wantReady(manager, n.Name)
	}
}

// TestRewindPastRotation rewinds the swarm to before a completed CA rotation. It expects the old
// objects and the current certificates.
func TestRewindPastRotation(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, rewindPastRotation)
}

func rewindPastRotation(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	before := f.certFile("m1")
	_, flags := f.mistake()
	docker := f.client("m1")
	f.updateSwarm(docker, client.SwarmUpdateOptions{Spec: swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: 1}}})
	docker.Close()
	f.waitFor("the rotation ends", func() bool { return !f.rotating("m1") && !bytes.Equal(f.certFile("m1"), before) })
	f.bringBack("m1", flags, nil)
	f.wantManagers("m1")
	f.wantKey("m1", c.autolock)
	f.wantReady("m1", "w1")
	f.waitFor("the service that was removed runs again", func() bool { return f.tasks("m1") == 1 && f.tasks("w1") == 1 })
	f.workerAgain("m1", "w1")
}
