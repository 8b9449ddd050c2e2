package nodedir

import (
	"bytes"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// During a root rotation, the new root signs a renewed certificate, and nodes that trust the old root
// accept it. It stays valid after the rotation.
func TestRenewWhileTheRootIsRotated(t *testing.T) {
	s := fixture.Copy(t, fixture.RootRotation)
	p := verifiedDirOf(t, s.Dir, s.Key)
	cluster := clusterOf(t, p)
	if cluster.RootCA.RootRotation == nil {
		t.Fatal("the recording has no rotation")
	}
	require.NoError(t, renew(s.Dir, p, time.Now()))
	engineAccepts(t, s)
	for name, root := range map[string][]byte{"old": cluster.RootCA.CACert, "new": cluster.RootCA.RootRotation.CACert} {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(root)
		if _, _, err := ca.ValidateCertChain(roots, []byte(readFile(t, s.Dir, nodecert.CertFile)), false); err != nil {
			t.Errorf("a node of the %s root refuses it: %v", name, err)
		}
	}
	if leaf := certOf(t, s.Dir); !bytes.Equal(leaf.RawIssuer, parsed(t, cluster.RootCA.RootRotation.CACert).RawSubject) {
		t.Errorf("issued by %s", leaf.Issuer)
	}
	verifiedDirOf(t, s.Dir, s.Key)
}

func clusterOf(t *testing.T, p *snapshot.VerifiedDir) *api.Cluster {
	t.Helper()
	cluster, err := p.State.Cluster()
	require.NoError(t, err)
	return cluster
}

func parsed(t *testing.T, file []byte) *x509.Certificate {
	t.Helper()
	certs, err := nodecert.Parse(file)
	require.NoError(t, err)
	return certs[0]
}

// The root whose key is in the log signs, whether it is the old or the new root. If one root is
// unusable, the other is tried.
func TestRenewUsesTheUsableRoot(t *testing.T) {
	s := fixture.Copy(t, fixture.RootRotation)
	cluster := clusterOf(t, verifiedDirOf(t, s.Dir, s.Key))
	roots, err := readRoots(os.DirFS(s.Dir))
	require.NoError(t, err)
	for _, c := range []struct {
		name   string
		change func(*api.RootCA)
		chain  int // intermediate certificates
		want   error
	}{
		{"both keys", func(*api.RootCA) {}, 1, nil},
		{"from an external CA", func(r *api.RootCA) { r.CAKey = nil }, 1, nil},
		{"to an external CA", func(r *api.RootCA) { r.RootRotation.CAKey = nil }, 0, nil},
		{"the new key is damaged", func(r *api.RootCA) { r.RootRotation.CAKey = []byte("x") }, 0, nil},
		{"nothing signed for the new one", func(r *api.RootCA) { r.RootRotation.CrossSignedCACert = r.RootRotation.CACert }, 0, nil},
		{"no key", func(r *api.RootCA) { r.CAKey, r.RootRotation.CAKey = nil, nil }, 0, ErrExternalCA},
	} {
		t.Run(c.name, func(t *testing.T) {
			changed := cluster.Copy()
			c.change(&changed.RootCA)
			file, err := reissue(certOf(t, s.Dir), changed, roots, time.Now())
			if !errors.Is(err, c.want) {
				t.Fatal(err)
			}
			if err != nil {
				return
			}
			if _, _, err := ca.ValidateCertChain(roots, file, false); err != nil {
				t.Error(err)
			}
			if certs, err := nodecert.Parse(file); err != nil || len(certs) != 1+c.chain {
				t.Errorf("%d certificates, %v", len(certs), err)
			}
		})
	}
}

// Without a CA key in the log nothing is renewed.
func TestRenewOfExternalCA(t *testing.T) {
	s := fixture.Copy(t, fixture.ExternalCA)
	p := verifiedDirOf(t, s.Dir, s.Key)
	before := readFile(t, s.Dir, nodecert.CertFile)
	if err := renew(s.Dir, p, time.Now()); !errors.Is(err, ErrExternalCA) {
		t.Errorf("got %v", err)
	}
	if readFile(t, s.Dir, nodecert.CertFile) != before {
		t.Error("the certificate was written")
	}
}

// dockerd rejects a chain whose intermediate certificate has expired.
func TestChainLifetime(t *testing.T) {
	s := fixture.Copy(t, fixture.RootRotation)
	require.NoError(t, renew(s.Dir, verifiedDirOf(t, s.Dir, s.Key), time.Now()))
	chain, err := ReadChain(os.DirFS(s.Dir))
	if err != nil || len(chain) != 2 {
		t.Fatalf("%d certificates, %v", len(chain), err)
	}
	chain[1].NotAfter = time.Now().Add(-time.Hour)
	if got := ValidityOf(time.Now(), chain...); got != Expired {
		t.Errorf("it is %s", got)
	}
	chain[1].NotAfter, chain[1].NotBefore = time.Now().Add(time.Hour), time.Now().Add(time.Minute)
	if got := ValidityOf(time.Now(), chain...); got != NotYetValid {
		t.Errorf("it is %s", got)
	}
}

func TestRenewWithoutRoot(t *testing.T) {
	s := fixture.Copy(t, fixture.Plain)
	p := verifiedDirOf(t, s.Dir, s.Key)
	path := filepath.Join(s.Dir, nodecert.RootFile)
	for what, corrupt := range map[string]func() error{
		"damaged": func() error { return os.WriteFile(path, []byte("x"), 0o600) },
		"missing": func() error { return os.Remove(path) },
	} {
		before := readFile(t, s.Dir, nodecert.CertFile)
		require.NoError(t, corrupt())
		if err := renew(s.Dir, p, time.Now()); err == nil {
			t.Errorf("%s: renewed anyway", what)
		}
		if readFile(t, s.Dir, nodecert.CertFile) != before {
			t.Errorf("%s: the certificate was written", what)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil { // for the next iteration
			t.Fatal(err)
		}
	}
}
