package keys_test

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

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestRootRotation loses the quorum while a CA rotation waits for a worker that is down. It runs with
// valid and with expired certificates.
func TestRootRotation(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		t.Run("expired", func(t *testing.T) { rotateAndLose(t, c, true) })
		t.Run("valid", func(t *testing.T) {
			tier.Need(t, tier.Matrix)
			rotateAndLose(t, c, false)
		})
	}, "rebuild", "force-new-cluster")
}

func rotateAndLose(t *testing.T, c e2e.SwarmCase, expired bool) {
	f := e2e.NewFixture(t, c.Lab(3, 2))
	f.Populate("m1")
	f.HangRotation("m1")
	acked := f.Secrets("m1", "acked", 3)
	f.Kill("m1", "m2", "m3")
	survivor := f.Newest()
	others := f.Others(survivor)
	f.Lose(others)
	cluster := f.ClusterOf(survivor)
	if expired {
		dateRotated(f, survivor, &cluster.RootCA, time.Now().Add(-time.Minute)) // the CA is younger than an hour
	}
	f.Start("m1", "m2", "m3")

	f.BringBack(survivor, f.RecoverFlags(c, others), others)
	f.WantRecovered(survivor, acked, quorum.CodeRotation) // once the swarm has declared w2 down
	f.WantReady(survivor, "w1")
	if !f.Rotating(survivor) {
		t.Error("the rotation did not wait for w2")
	}
	endRotation(f, survivor, cluster.RootCA.RootRotation.CACert)
	f.WorkerAgain(survivor, "w1") // with a join token of the new CA
	f.Kill(survivor)
	f.Start(survivor)
	unlocked(f, survivor, c.Autolock)
	f.WantManagers(survivor)
}

// dateRotated is like date, for a certificate from the new CA with its cross-signed intermediate.
func dateRotated(f *e2e.Fixture, name string, root *api.RootCA, until time.Time) {
	f.Helper()
	next := root.RootRotation
	f.DateBy(name, next.CrossSignedCACert, next.CAKey, until)
	path := filepath.Join(f.Node(name).SwarmDir(), "certificates/swarm-node.crt")
	f.Check(os.WriteFile(path, append(f.CertFile(name), next.CrossSignedCACert...), 0o644))
}

// endRotation brings w2 up and waits until all nodes trust the new CA alone.
func endRotation(f *e2e.Fixture, manager string, root []byte) {
	f.Helper()
	f.Start("w2")
	f.WantReady(manager, "w2")
	f.WaitFor("the rotation ends", func() bool { return !f.Rotating(manager) })
	for _, n := range f.Lab.Nodes() {
		f.WaitFor(n.Name+" trusts the new CA", func() bool {
			file, err := os.ReadFile(filepath.Join(n.SwarmDir(), "certificates/swarm-root-ca.crt"))
			return err == nil && strings.TrimSpace(string(file)) == strings.TrimSpace(string(root))
		})
		f.WantReady(manager, n.Name)
	}
}

// TestRewindPastRotation rewinds the swarm to before a completed CA rotation. It expects the old
// objects and the current certificates.
func TestRewindPastRotation(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, rewindPastRotation)
}

func rewindPastRotation(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	before := f.CertFile("m1")
	_, flags := f.Mistake()
	docker := f.Client("m1")
	f.UpdateSwarm(docker, client.SwarmUpdateOptions{Spec: swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: 1}}})
	docker.Close()
	f.WaitFor("the rotation ends", func() bool { return !f.Rotating("m1") && !bytes.Equal(f.CertFile("m1"), before) })
	f.BringBack("m1", flags, nil)
	f.WantManagers("m1")
	f.WantKey("m1", c.Autolock)
	f.WantReady("m1", "w1")
	f.WaitFor("the service that was removed runs again", func() bool { return f.Tasks("m1") == 1 && f.Tasks("w1") == 1 })
	f.WorkerAgain("m1", "w1")
}
