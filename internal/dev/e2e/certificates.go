package e2e

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Newest returns the manager with the most recent log. All managers must be stopped.
func (f *Fixture) Newest() string {
	f.Helper()
	best, index := "", uint64(0)
	for _, name := range []string{"m1", "m2", "m3"} {
		if p := f.proof(name); p.Contents.Index > index {
			best, index = name, p.Contents.Index
		}
	}
	return best
}

func (f *Fixture) proof(name string) *snapshot.VerifiedDir {
	f.Helper()
	key := unlock.Key{}
	if f.Lab.Autolock() {
		var err error
		key, err = unlock.ParseKey(f.UnlockKey())
		f.Check(err)
	}
	p, err := snapshot.VerifyDir(os.DirFS(f.Node(name).SwarmDir()), key)
	f.Check(err)
	return p
}

// ClusterOf reads the cluster object, which includes the CA key, from a manager's swarm directory.
func (f *Fixture) ClusterOf(name string) *api.Cluster {
	f.Helper()
	cluster, err := f.proof(name).State.Cluster()
	f.Check(err)
	return cluster
}

// Date reissues a node's certificate with the CA key, valid for the 90 days before until.
func (f *Fixture) Date(name string, cluster *api.Cluster, until time.Time) {
	f.Helper()
	f.DateBy(name, cluster.RootCA.CACert, cluster.RootCA.CAKey, until)
}

// DateBy is like Date, but takes the CA's certificate and key.
func (f *Fixture) DateBy(name string, cert, key []byte, until time.Time) {
	f.Helper()
	path := filepath.Join(f.Node(name).SwarmDir(), "certificates/swarm-node.crt")
	file, err := os.ReadFile(path)
	f.Check(err)
	leaf, issuer := f.Parse(file), f.Parse(cert)
	block, _ := pem.Decode(key)
	signer, err := x509.ParseECPrivateKey(block.Bytes)
	f.Check(err)
	leaf.NotBefore, leaf.NotAfter = until.Add(-90*24*time.Hour), until
	leaf.SerialNumber, err = rand.Int(rand.Reader, big.NewInt(1<<62))
	f.Check(err)
	der, err := x509.CreateCertificate(rand.Reader, leaf, issuer, leaf.PublicKey, signer)
	f.Check(err)
	f.Check(os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
}

// Parse returns the first certificate in PEM data.
func (f *Fixture) Parse(file []byte) *x509.Certificate {
	f.Helper()
	block, _ := pem.Decode(file)
	cert, err := x509.ParseCertificate(block.Bytes)
	f.Check(err)
	return cert
}

// WantOff checks that dockerd cannot recover from the expired certificate by itself.
func (f *Fixture) WantOff(name string, autolock bool) {
	f.Helper()
	if autolock {
		c := f.Client(name)
		defer c.Close()
		_, err := c.SwarmUnlock(f.Context(), client.SwarmUnlockOptions{Key: f.UnlockKey()})
		f.Logf("unlock of an expired manager: %v", err)
		if err == nil {
			f.Error("a manager with an expired certificate was unlocked")
		}
		return
	}
	c := f.Client(name)
	defer c.Close()
	r, err := c.Info(f.Context(), client.InfoOptions{})
	f.Logf("dockerd with an expired certificate says %q", r.Info.Swarm.Error)
	if s := r.Info.Swarm; err != nil || s.LocalNodeState != "error" || !strings.Contains(s.Error, "expired") {
		f.Errorf("dockerd with an expired certificate is %q: %q, %v", s.LocalNodeState, s.Error, err)
	}
}

// WorkerAgain follows the plan's instructions for a worker with an expired certificate.
func (f *Fixture) WorkerAgain(manager, worker string) {
	f.Helper()
	r, err := f.Client(manager).SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.Check(err)
	c := f.Client(worker)
	_, err = c.SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true})
	f.Check(err)
	_, err = c.SwarmJoin(f.Context(), client.SwarmJoinOptions{
		ListenAddr: "0.0.0.0:2377", JoinToken: r.Swarm.JoinTokens.Worker,
		RemoteAddrs: []string{f.Node(manager).Address.String() + ":2377"},
	})
	f.Check(err)
	f.WantReady(manager, worker)
}

// CopyCertificate gives a host the identity of another one in the swarm.
func (f *Fixture) CopyCertificate(from, to string) {
	f.Helper()
	for _, name := range []string{"swarm-node.crt", "swarm-node.key"} {
		data, err := os.ReadFile(filepath.Join(f.Node(from).SwarmDir(), "certificates", name))
		f.Check(err)
		f.Check(os.WriteFile(filepath.Join(f.Node(to).SwarmDir(), "certificates", name), data, 0o600))
	}
}

// TryUnlock has a short timeout, because an unlock hangs without a leader.
func (f *Fixture) TryUnlock(name string) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), 15*time.Second)
	defer cancel()
	if !f.Lab.Autolock() {
		return
	}
	if out, err := f.Node(name).Command(ctx, Exe, "key", "unlock").CombinedOutput(); err != nil {
		f.Logf("%v: %s", err, out)
	}
}

// OutsideCA is an external CA that runs on a manager's host, with its signing credentials.
type OutsideCA struct {
	*Fixture
	Cert, Key []byte
	url       string
	Process   *os.Process
}

// MoveCA makes a CA on the host of the leader the only one that can sign for the
// swarm.
func (f *Fixture) MoveCA(leader string) *OutsideCA {
	f.Helper()
	ca := f.startCA(leader)
	c := f.Client(leader)
	defer c.Close()
	f.Check(UpdateSwarm(f.Context(), c, false, func(spec *swarm.Spec) {
		spec.CAConfig.SigningCACert = string(ca.Cert)
		spec.CAConfig.ExternalCAs = []*swarm.ExternalCA{{Protocol: swarm.ExternalCAProtocolCFSSL, URL: ca.url, CACert: string(ca.Cert)}}
	}))
	f.WaitFor("the CA outside is the swarm's", func() bool {
		now, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		return err == nil && !now.Swarm.RootRotationInProgress && strings.TrimSpace(now.Swarm.TLSInfo.TrustRoot) == strings.TrimSpace(string(ca.Cert))
	})
	return ca
}

func (f *Fixture) startCA(name string) *OutsideCA {
	f.Helper()
	dir, n := f.TempDir(), f.Node(name)
	exe := filepath.Join(dir, "externalca")
	f.MustRun(exec.Command("go", "build", "-o", exe, "github.com/swarmdr/swarmdr/testfixtures/externalca"))
	cmd := n.Command(f.Context(), exe, dir, filepath.Join(n.SwarmDir(), "certificates/swarm-root-ca.crt"))
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	f.Check(err)
	f.Check(cmd.Start())
	ca := &OutsideCA{Fixture: f, Process: cmd.Process}
	f.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	f.Check(err)
	ca.url = strings.TrimSpace(line)
	ca.Cert, err = os.ReadFile(filepath.Join(dir, "root.pem"))
	f.Check(err)
	ca.Key, err = os.ReadFile(filepath.Join(dir, "root-key.pem"))
	f.Check(err)
	return ca
}

// RotateCA returns when the manager has its certificate of the new CA.
func (f *Fixture) RotateCA(c *client.Client) {
	f.Helper()
	before, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.Check(err)
	f.UpdateSwarm(c, client.SwarmUpdateOptions{Spec: swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: 1}}})
	f.WaitFor("the CA is rotated", func() bool {
		now, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		return err == nil && !now.Swarm.RootRotationInProgress && now.Swarm.TLSInfo.TrustRoot != before.Swarm.TLSInfo.TrustRoot
	})
}

// HangRotation begins to rotate the CA while w2 is down, and returns when all
// others have their certificates of the new one.
func (f *Fixture) HangRotation(manager string) {
	f.Helper()
	f.Kill("w2")
	c := f.Client(manager)
	defer c.Close()
	f.UpdateSwarm(c, client.SwarmUpdateOptions{Spec: swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: 1}}})
	for _, name := range []string{"m1", "m2", "m3", "w1"} {
		f.WaitFor(name+" has a certificate of the new CA", func() bool { return bytes.Count(f.CertFile(name), []byte("BEGIN")) == 2 })
	}
	if !f.Rotating(manager) {
		f.Fatal("the rotation does not wait for w2")
	}
}

// CertFile returns the contents of a node's swarm-node.crt.
func (f *Fixture) CertFile(name string) []byte {
	f.Helper()
	file, err := os.ReadFile(filepath.Join(f.Node(name).SwarmDir(), "certificates/swarm-node.crt"))
	f.Check(err)
	return file
}

// Rotating reports whether a rotation of the root CA is in progress.
func (f *Fixture) Rotating(manager string) bool {
	f.Helper()
	c := f.Client(manager)
	defer c.Close()
	r, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.Check(err)
	return r.Swarm.RootRotationInProgress
}
