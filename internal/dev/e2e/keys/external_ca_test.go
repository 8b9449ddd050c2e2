package keys_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestExternalCA uses an external CA. The log has no key to renew a certificate with, and no node can
// join without the CA.
func TestExternalCA(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, expireOutside, "rebuild", "force-new-cluster")
}

// expireOutside loses two managers; the certificate of the third has expired.
func expireOutside(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	others := []string{"m2", "m3"}
	f.Populate("m1")
	outside := f.MoveCA("m1")
	acked := f.Secrets("m1", "acked", 3)
	f.Kill("m1")
	f.Destroy(others...)
	sign(outside, "m1", time.Now().Add(-time.Minute)) // the CA is younger than an hour
	f.Start("m1", "m2", "m3")

	flags := f.RecoverFlags(c, others)
	f.WantExit(3, "external CA must sign", "m1", append([]string{"recover", "plan"}, flags...)...)

	f.Kill("m1")
	sign(outside, "m1", time.Now().Add(24*time.Hour)) // as the hint says
	f.Start("m1")
	plan := f.Plan("m1", flags)
	f.WantPrinted("m1", append([]string{"recover", "plan"}, flags...), "the swarm uses an external CA. No manager or worker can join")
	if c.Method == "rebuild" {
		silent(outside, func() { cutOff(f, "m1", plan.Token, flags) })
		f.WantSecrets("m1", acked)
	}
	f.RunRecovery("m1", plan.Token, flags, others)
	f.WantRecovered("m1", acked)
	f.WantReady("m1", "w1")
	for _, name := range others {
		signed(outside, name)
	}
}

// TestExternalCASetAtInit has dockerd create the root and an external CA sign with it, as `docker
// swarm init --external-ca` does. The log contains the key, so an expired certificate is renewed
// without the CA. The lab did not create this swarm, and would not have its unlock key.
func TestExternalCASetAtInit(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, expireSetAtInit)
}

func expireSetAtInit(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(1, 0))
	docker := f.Client("m1")
	defer docker.Close()
	_, err := docker.SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true})
	f.Check(err)
	_, err = docker.SwarmInit(f.Context(), client.SwarmInitOptions{
		ListenAddr: "0.0.0.0:2377", AdvertiseAddr: f.Node("m1").Address.String(),
		Spec: swarm.Spec{CAConfig: swarm.CAConfig{ExternalCAs: []*swarm.ExternalCA{
			{Protocol: swarm.ExternalCAProtocolCFSSL, URL: "https://127.0.0.1:1/sign"},
		}}},
	})
	f.Check(err)
	acked := f.Secrets("m1", "acked", 3)
	f.Kill("m1")
	f.Date("m1", f.ClusterOf("m1"), time.Now().Add(-time.Minute))
	f.Start("m1")
	f.WantOff("m1", false)

	flags := []string{"--method", "force-new-cluster"}
	f.WantPrinted("m1", append([]string{"recover", "plan"}, flags...), "renew the node certificate (expired", "No manager or worker can join while the CA is unreachable")
	plan := f.Plan("m1", flags)
	f.RunRecovery("m1", plan.Token, flags, nil)
	f.WantSecrets("m1", acked)
	f.Kill("m1")
	f.Start("m1")
	f.WantReady("m1", "m1")
}

// cutOff runs a recovery that restores the survivor, and then fails at the step that needs the CA.
func cutOff(f *e2e.Fixture, node, token string, flags []string) {
	f.Helper()
	_, stderr, code := f.Try(node, append([]string{"recover", "run", "--wait", "15s", "--confirm", token}, flags...)...)
	if code == 0 || !strings.Contains(stderr, "rejoin: the node is waiting for the swarm's external CA to sign its certificate") {
		f.Errorf("without the CA: exit %d\n%s", code, stderr)
	}
	f.Logf("without the CA: exit %d\n%s", code, stderr)
}

// sign has the CA issue a new certificate for a node's key, with the given expiry.
func sign(ca *e2e.OutsideCA, name string, until time.Time) {
	ca.Helper()
	ca.DateBy(name, ca.Cert, ca.Key, until)
}

// silent calls during while the CA is unreachable.
func silent(ca *e2e.OutsideCA, during func()) {
	ca.Helper()
	ca.Check(ca.Process.Signal(syscall.SIGSTOP))
	during()
	ca.Check(ca.Process.Signal(syscall.SIGCONT))
}

// signed checks that the CA signed a node's certificate, and that the node trusts no other CA.
func signed(ca *e2e.OutsideCA, name string) {
	ca.Helper()
	dir := filepath.Join(ca.Node(name).SwarmDir(), "certificates")
	file, err := os.ReadFile(filepath.Join(dir, "swarm-node.crt"))
	ca.Check(err)
	if err := ca.Parse(file).CheckSignatureFrom(ca.Parse(ca.Cert)); err != nil {
		ca.Errorf("the certificate of %s: %v", name, err)
	}
	root, err := os.ReadFile(filepath.Join(dir, "swarm-root-ca.crt"))
	ca.Check(err)
	if strings.TrimSpace(string(root)) != strings.TrimSpace(string(ca.Cert)) {
		ca.Errorf("%s trusts another CA", name)
	}
}

// TestExternalCANamesOwnSnapshot plans on m2 with a snapshot of m1. No certificate can turn it into a
// snapshot of m2.
func TestExternalCANamesOwnSnapshot(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2})
	f.MoveCA("m1")
	f.Backup("m2", "--mode", "hot")
	f.Backup("m1", "--mode", "hot")
	id := f.NodeID("m2")
	f.Renew(f.Managers()...)
	plan := append([]string{"recover", "plan", "--any-signer"}, f.SnapshotFlags()...)
	_, stderr, code := f.Try("m2", plan...)
	own := regexp.MustCompile(`use --snapshot (\S+)\.\n`).FindStringSubmatch(stderr)
	if code != 2 || own == nil || !strings.Contains(stderr, "this host was m2") {
		t.Fatalf("exit %d\n%s", code, stderr)
	}
	f.WantPrinted("m2", append(plan, "--snapshot", own[1], "--verbose"), "Survivor   m2, node "+id)
}
