package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestExternalCA uses an external CA. The log has no key to renew a certificate with, and no node can
// join without the CA.
func TestExternalCA(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, expireOutside, "rebuild", "force-new-cluster")
}

// expireOutside loses two managers; the certificate of the third has expired.
func expireOutside(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	others := []string{"m2", "m3"}
	f.populate("m1")
	outside := f.moveCA("m1")
	acked := f.secrets("m1", "acked", 3)
	f.kill("m1")
	f.destroy(others...)
	outside.sign("m1", time.Now().Add(-time.Minute)) // the CA is younger than an hour
	f.start("m1", "m2", "m3")

	flags := f.recoverFlags(c, others)
	f.wantExit(3, "external CA must sign", "m1", append([]string{"recover", "plan"}, flags...)...)

	f.kill("m1")
	outside.sign("m1", time.Now().Add(24*time.Hour)) // as the hint says
	f.start("m1")
	plan := f.plan("m1", flags)
	f.wantPrinted("m1", append([]string{"recover", "plan"}, flags...), "the swarm uses an external CA. No manager or worker can join")
	if c.method == "rebuild" {
		outside.silent(func() { f.cutOff("m1", plan.Token, flags) })
		f.wantSecrets("m1", acked)
	}
	f.runRecovery("m1", plan.Token, flags, others)
	f.wantRecovered("m1", acked)
	f.wantReady("m1", "w1")
	for _, name := range others {
		outside.signed(name)
	}
}

// TestExternalCASetAtInit has dockerd create the root and an external CA sign with it, as `docker
// swarm init --external-ca` does. The log contains the key, so an expired certificate is renewed
// without the CA. The lab did not create this swarm, and would not have its unlock key.
func TestExternalCASetAtInit(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openOnly, expireSetAtInit)
}

func expireSetAtInit(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(1, 0))
	docker := f.client("m1")
	defer docker.Close()
	_, err := docker.SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true})
	f.check(err)
	_, err = docker.SwarmInit(f.Context(), client.SwarmInitOptions{
		ListenAddr: "0.0.0.0:2377", AdvertiseAddr: f.node("m1").Address.String(),
		Spec: swarm.Spec{CAConfig: swarm.CAConfig{ExternalCAs: []*swarm.ExternalCA{
			{Protocol: swarm.ExternalCAProtocolCFSSL, URL: "https://127.0.0.1:1/sign"},
		}}},
	})
	f.check(err)
	acked := f.secrets("m1", "acked", 3)
	f.kill("m1")
	f.date("m1", f.clusterOf("m1"), time.Now().Add(-time.Minute))
	f.start("m1")
	f.wantOff("m1", false)

	flags := []string{"--method", "force-new-cluster"}
	f.wantPrinted("m1", append([]string{"recover", "plan"}, flags...), "renew the node certificate (expired", "No manager or worker can join while the CA is unreachable")
	plan := f.plan("m1", flags)
	f.runRecovery("m1", plan.Token, flags, nil)
	f.wantSecrets("m1", acked)
	f.kill("m1")
	f.start("m1")
	f.wantReady("m1", "m1")
}

// cutOff runs a recovery that restores the survivor, and then fails at the step that needs the CA.
func (f *fixture) cutOff(node, token string, flags []string) {
	f.Helper()
	_, stderr, code := f.try(node, append([]string{"recover", "run", "--wait", "15s", "--confirm", token}, flags...)...)
	if code == 0 || !strings.Contains(stderr, "rejoin: the node is waiting for the swarm's external CA to sign its certificate") {
		f.Errorf("without the CA: exit %d\n%s", code, stderr)
	}
	f.Logf("without the CA: exit %d\n%s", code, stderr)
}

// outsideCA is an external CA that runs on a manager's host, with its signing credentials.
type outsideCA struct {
	*fixture
	cert, key []byte
	url       string
	process   *os.Process
}

// moveCA makes a CA on the host of the leader the only one that can sign for the
// swarm.
func (f *fixture) moveCA(leader string) *outsideCA {
	f.Helper()
	ca := f.startCA(leader)
	c := f.client(leader)
	defer c.Close()
	f.check(updateSwarm(f.Context(), c, false, func(spec *swarm.Spec) {
		spec.CAConfig.SigningCACert = string(ca.cert)
		spec.CAConfig.ExternalCAs = []*swarm.ExternalCA{{Protocol: swarm.ExternalCAProtocolCFSSL, URL: ca.url, CACert: string(ca.cert)}}
	}))
	f.waitFor("the CA outside is the swarm's", func() bool {
		now, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		return err == nil && !now.Swarm.RootRotationInProgress && strings.TrimSpace(now.Swarm.TLSInfo.TrustRoot) == strings.TrimSpace(string(ca.cert))
	})
	return ca
}

func (f *fixture) startCA(name string) *outsideCA {
	f.Helper()
	dir, n := f.TempDir(), f.node(name)
	exe := filepath.Join(dir, "externalca")
	f.run(exec.Command("go", "build", "-o", exe, "github.com/swarmdr/swarmdr/testfixtures/externalca"))
	cmd := n.Command(f.Context(), exe, dir, filepath.Join(n.SwarmDir(), "certificates/swarm-root-ca.crt"))
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	f.check(err)
	f.check(cmd.Start())
	ca := &outsideCA{fixture: f, process: cmd.Process}
	f.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	f.check(err)
	ca.url = strings.TrimSpace(line)
	ca.cert, err = os.ReadFile(filepath.Join(dir, "root.pem"))
	f.check(err)
	ca.key, err = os.ReadFile(filepath.Join(dir, "root-key.pem"))
	f.check(err)
	return ca
}

// sign has the CA issue a new certificate for a node's key, with the given expiry.
func (ca *outsideCA) sign(name string, until time.Time) {
	ca.Helper()
	ca.dateBy(name, ca.cert, ca.key, until)
}

// silent calls during while the CA is unreachable.
func (ca *outsideCA) silent(during func()) {
	ca.Helper()
	ca.check(ca.process.Signal(syscall.SIGSTOP))
	during()
	ca.check(ca.process.Signal(syscall.SIGCONT))
}

// signed checks that the CA signed a node's certificate, and that the node trusts no other CA.
func (ca *outsideCA) signed(name string) {
	ca.Helper()
	dir := filepath.Join(ca.node(name).SwarmDir(), "certificates")
	file, err := os.ReadFile(filepath.Join(dir, "swarm-node.crt"))
	ca.check(err)
	if err := ca.parse(file).CheckSignatureFrom(ca.parse(ca.cert)); err != nil {
		ca.Errorf("the certificate of %s: %v", name, err)
	}
	root, err := os.ReadFile(filepath.Join(dir, "swarm-root-ca.crt"))
	ca.check(err)
	if strings.TrimSpace(string(root)) != strings.TrimSpace(string(ca.cert)) {
		ca.Errorf("%s trusts another CA", name)
	}
}

// TestExternalCANamesOwnSnapshot plans on m2 with a snapshot of m1. No certificate can turn it into a
// snapshot of m2.
func TestExternalCANamesOwnSnapshot(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 2})
	f.moveCA("m1")
	f.backup("m2", "--mode", "hot")
	f.backup("m1", "--mode", "hot")
	id := f.nodeID("m2")
	f.renew(f.managers()...)
	plan := append([]string{"recover", "plan", "--any-signer"}, f.snapshotFlags()...)
	_, stderr, code := f.try("m2", plan...)
	own := regexp.MustCompile(`use --snapshot (\S+)\.\n`).FindStringSubmatch(stderr)
	if code != 2 || own == nil || !strings.Contains(stderr, "this host was m2") {
		t.Fatalf("exit %d\n%s", code, stderr)
	}
	f.wantPrinted("m2", append(plan, "--snapshot", own[1]), "survivor  m2, node "+id)
}
