package recover

import (
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func verifiedDirOf(t *testing.T, dir string, key unlock.Key) *snapshot.VerifiedDir {
	t.Helper()
	p, err := snapshot.VerifyDir(os.DirFS(dir), key)
	require.NoError(t, err)
	return p
}

func certOf(t *testing.T, dir string) *x509.Certificate {
	t.Helper()
	leaf, err := nodedir.ReadLeaf(os.DirFS(dir))
	require.NoError(t, err)
	return leaf
}

// date signs the certificate of a swarm directory again, valid for 90 days until then.
func date(t *testing.T, s *fixture.Swarm, until time.Time) {
	t.Helper()
	issuer, key := caOf(t, s)
	cert := certOf(t, s.Dir)
	cert.NotBefore, cert.NotAfter = until.Add(-90*day), until
	der, err := x509.CreateCertificate(rand.Reader, cert, issuer, cert.PublicKey, key)
	require.NoError(t, err)
	if err := os.WriteFile(filepath.Join(s.Dir, nodecert.CertFile), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
}

func caOf(t *testing.T, s *fixture.Swarm) (*x509.Certificate, crypto.PrivateKey) {
	t.Helper()
	cluster, err := verifiedDirOf(t, s.Dir, s.Key).State.Cluster()
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(cluster.RootCA.CACert, cluster.RootCA.CAKey)
	require.NoError(t, err)
	issuer, err := x509.ParseCertificate(pair.Certificate[0])
	require.NoError(t, err)
	return issuer, pair.PrivateKey
}

// expire makes the certificate expire in the past, when the CA already existed.
func expire(t *testing.T, s *fixture.Swarm) {
	t.Helper()
	issuer, _ := caOf(t, s)
	date(t, s, issuer.NotBefore.Add(time.Hour))
}

const day = 24 * time.Hour

func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	return string(data)
}

// The evidence lists the expired certificates. The plan renews the survivor's certificate, or explains
// why it cannot.
func TestExpiredCertificate(t *testing.T) {
	for _, method := range []Method{ForceNewCluster, Rebuild} {
		t.Run(string(method), func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			expire(t, s.swarm)
			o := s.options(t.TempDir(), PlanOptions{Method: method})
			p := planned(t, o)
			if c := p.Evidence.Certificate; c.State != Expired || c.ExternalCA {
				t.Errorf("%+v", c)
			}
			if !strings.Contains(p.Steps[1].Text, "renew the node certificate (expired ") {
				t.Errorf("the plan says %s", p.Steps[1].Text)
			}
			dst := prepared(t, s.swarm, PlanOptions{Method: method})
			if c := certOf(t, dst); nodedir.ValidityOf(time.Now(), c) != Valid {
				t.Errorf("the copy's certificate is valid from %s to %s", c.NotBefore, c.NotAfter)
			}
			if c := certOf(t, s.swarm.Dir); nodedir.ValidityOf(time.Now(), c) != Expired {
				t.Error("the certificate in the old directory was written")
			}
		})
	}
	t.Run("not yet valid", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		date(t, s.swarm, time.Now().Add(100*day))
		wantRefusal(t, s, ErrClock)
	})
	t.Run("valid", func(t *testing.T) {
		s := fixture.Copy(t, fixture.Plain)
		date(t, s, time.Now().Add(day))
		before := readFile(t, s.Dir, nodecert.CertFile)
		if dst := prepared(t, s, PlanOptions{}); readFile(t, dst, nodecert.CertFile) != before {
			t.Error("a valid certificate was replaced")
		}
	})
}

func wantRefusal(t *testing.T, s *fakeSwarm, want error) {
	t.Helper()
	o := s.options(t.TempDir(), PlanOptions{})
	e, err := Gather(t.Context(), o.Gather)
	require.NoError(t, err)
	if _, err := NewPlan(e, o.Plan); !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

// The certificates in the recordings are valid for 90 days.
func TestExpiredNodes(t *testing.T) {
	s := fixture.Copy(t, fixture.Autolock)
	p := verifiedDirOf(t, s.Dir, s.Key)
	issued := certOf(t, s.Dir).NotBefore
	if none, err := expiredNodes(p.State, p.Contents.NodeID, issued.Add(day)); err != nil || len(none) > 0 {
		t.Errorf("%+v, %v", none, err)
	}
	all, err := expiredNodes(p.State, p.Contents.NodeID, issued.Add(200*day))
	if err != nil || len(all) == 0 || len(all) >= p.Contents.Objects["node"] {
		t.Fatalf("%+v, %v", all, err)
	}
	for _, n := range all {
		if n.NodeID == p.Contents.NodeID || n.Hostname == "" || n.NotAfter.Before(issued) {
			t.Errorf("%+v", n)
		}
	}
}

// The evidence shows whether the CA is external.
func TestExternalCA(t *testing.T) {
	s := fixture.Copy(t, fixture.ExternalCA)
	c, err := readCertificate(os.DirFS(s.Dir), verifiedDirOf(t, s.Dir, s.Key).State, time.Now())
	if err != nil || !c.ExternalCA || !c.AsksOutside {
		t.Errorf("%+v, %v", c, err)
	}
}
