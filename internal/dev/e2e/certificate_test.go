package e2e

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/client"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// TestExpired recovers a swarm that was off until its certificates expired, so that no manager works.
func TestExpired(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), openFirst, expireAndRecover, "rebuild", "force-new-cluster")
}

func expireAndRecover(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 2))
	f.populate("m1")
	acked := f.secrets("m1", "acked", 3)
	f.waitFor("w1 and w2 run tasks", func() bool { return f.tasks("w1") == 1 && f.tasks("w2") == 1 })
	all := []string{"m1", "m2", "m3", "w1", "w2"}
	f.kill(all...)
	survivor := f.newest()
	others := f.others(survivor)
	cluster := f.clusterOf(survivor)
	flags := f.recoverFlags(c, others)
	f.date(survivor, cluster, time.Now().Add(91*24*time.Hour)) // so it becomes valid tomorrow
	f.wantExit(3, "the host's clock is behind", survivor, append([]string{"recover", "plan"}, flags...)...)

	until := time.Now().Add(-time.Minute) // the CA is younger than an hour
	for _, name := range []string{"m1", "m2", "m3", "w1"} {
		f.date(name, cluster, until)
	}
	f.start(all...)
	f.wantOff(survivor, c.autolock)

	text := f.on(survivor, append([]string{"recover", "plan"}, flags...)...)
	if !strings.Contains(text, "renew the node certificate (expired") {
		t.Errorf("the plan says\n%s", text)
	}
	run := recoverRun(f.plan(survivor, flags).Token, flags)
	f.start(others...)
	stop := f.revivePanicked()
	f.wantProblems(survivor, run, "It has no task on w1") // its certificate has expired too
	stop()
	f.wantRecovered(survivor, acked)
	f.wantReady(survivor, "w2")
	f.workerAgain(survivor, "w1")
	f.on(survivor, run...)
	f.kill(survivor)
	f.start(survivor)
	f.unlocked(survivor, c.autolock)
	f.wantManagers(survivor)
}

// newest returns the manager with the most recent log. All managers must be stopped.
func (f *fixture) newest() string {
	f.Helper()
	best, index := "", uint64(0)
	for _, name := range []string{"m1", "m2", "m3"} {
		if p := f.proof(name); p.Contents.Index > index {
			best, index = name, p.Contents.Index
		}
	}
	return best
}

func (f *fixture) proof(name string) *snapshot.VerifiedDir {
	f.Helper()
	key := unlock.Key{}
	if f.lab.Autolock() {
		var err error
		key, err = unlock.ParseKey(f.unlockKey())
		f.check(err)
	}
	p, err := snapshot.VerifyDir(os.DirFS(f.node(name).SwarmDir()), key)
	f.check(err)
	return p
}

func (f *fixture) clusterOf(name string) *api.Cluster {
	f.Helper()
	cluster, err := f.proof(name).State.Cluster()
	f.check(err)
	return cluster
}

// date reissues a node's certificate with the CA key, valid for the 90 days before until.
func (f *fixture) date(name string, cluster *api.Cluster, until time.Time) {
	f.Helper()
	f.dateBy(name, cluster.RootCA.CACert, cluster.RootCA.CAKey, until)
}

// dateBy is like date, but takes the CA's certificate and key.
func (f *fixture) dateBy(name string, cert, key []byte, until time.Time) {
	f.Helper()
	path := filepath.Join(f.node(name).SwarmDir(), "certificates/swarm-node.crt")
	file, err := os.ReadFile(path)
	f.check(err)
	leaf, issuer := f.parse(file), f.parse(cert)
	block, _ := pem.Decode(key)
	signer, err := x509.ParseECPrivateKey(block.Bytes)
	f.check(err)
	leaf.NotBefore, leaf.NotAfter = until.Add(-90*24*time.Hour), until
	leaf.SerialNumber, err = rand.Int(rand.Reader, big.NewInt(1<<62))
	f.check(err)
	der, err := x509.CreateCertificate(rand.Reader, leaf, issuer, leaf.PublicKey, signer)
	f.check(err)
	f.check(os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
}

func (f *fixture) parse(file []byte) *x509.Certificate {
	f.Helper()
	block, _ := pem.Decode(file)
	cert, err := x509.ParseCertificate(block.Bytes)
	f.check(err)
	return cert
}

// wantOff checks that dockerd cannot recover from the expired certificate by itself.
func (f *fixture) wantOff(name string, autolock bool) {
	f.Helper()
	if autolock {
		c := f.client(name)
		defer c.Close()
		_, err := c.SwarmUnlock(f.Context(), client.SwarmUnlockOptions{Key: f.unlockKey()})
		f.Logf("unlock of an expired manager: %v", err)
		if err == nil {
			f.Error("a manager with an expired certificate was unlocked")
		}
		return
	}
	c := f.client(name)
	defer c.Close()
	r, err := c.Info(f.Context(), client.InfoOptions{})
	f.Logf("dockerd with an expired certificate says %q", r.Info.Swarm.Error)
	if s := r.Info.Swarm; err != nil || s.LocalNodeState != "error" || !strings.Contains(s.Error, "expired") {
		f.Errorf("dockerd with an expired certificate is %q: %q, %v", s.LocalNodeState, s.Error, err)
	}
}

// workerAgain follows the plan's instructions for a worker with an expired certificate.
func (f *fixture) workerAgain(manager, worker string) {
	f.Helper()
	r, err := f.client(manager).SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.check(err)
	c := f.client(worker)
	_, err = c.SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true})
	f.check(err)
	_, err = c.SwarmJoin(f.Context(), client.SwarmJoinOptions{
		ListenAddr: "0.0.0.0:2377", JoinToken: r.Swarm.JoinTokens.Worker,
		RemoteAddrs: []string{f.node(manager).Address.String() + ":2377"},
	})
	f.check(err)
	f.wantReady(manager, worker)
}

func (f *fixture) unlocked(name string, autolock bool) {
	f.Helper()
	if autolock {
		f.on(name, "key", "unlock")
	}
}
