package nodedir

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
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
	leaf, err := ReadLeaf(os.DirFS(dir))
	require.NoError(t, err)
	return leaf
}

const day = 24 * time.Hour

func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	return string(data)
}

// swarmkit accepts a renewed certificate. It has the same node, key and lifetime as the certificate
// that dockerd issued.
func TestRenew(t *testing.T) {
	for _, name := range fixture.Managers(t) {
		t.Run(name, func(t *testing.T) {
			s := fixture.Copy(t, name)
			key := readFile(t, s.Dir, nodecert.KeyFile)
			before := certOf(t, s.Dir)
			now := time.Now().Truncate(time.Second)
			require.NoError(t, renew(s.Dir, verifiedDirOf(t, s.Dir, s.Key), now))
			after := certOf(t, s.Dir)
			if d := cmp.Diff(profile(before), profile(after)); d != "" {
				t.Errorf("another profile (-dockerd +ours):\n%s", d)
			}
			if !after.NotBefore.Equal(now.Add(-time.Hour)) || !after.NotAfter.Equal(now.Add(90*day)) {
				t.Errorf("valid from %s to %s, now it is %s", after.NotBefore, after.NotAfter, now)
			}
			if after.SerialNumber.Cmp(before.SerialNumber) == 0 {
				t.Error("the serial number is the old one")
			}
			if readFile(t, s.Dir, nodecert.KeyFile) != key {
				t.Error("the key file was written")
			}
			engineAccepts(t, s)
			verifiedDirOf(t, s.Dir, s.Key)
		})
	}
}

// profile returns the fields that a renewal must not change.
func profile(c *x509.Certificate) []any {
	names := slices.Sorted(slices.Values(c.DNSNames))
	der, err := x509.MarshalPKIXPublicKey(c.PublicKey)
	if err != nil {
		panic(err)
	}
	return []any{c.RawSubject, c.RawIssuer, names, c.KeyUsage, c.ExtKeyUsage, c.BasicConstraintsValid, c.IsCA, c.SubjectKeyId, c.AuthorityKeyId, der,
		c.NotAfter.Sub(c.NotBefore).Round(time.Minute)}
}

// engineAccepts reads the certificate as swarmkit does when a node starts.
func engineAccepts(t *testing.T, s *fixture.Swarm) {
	t.Helper()
	root := []byte(readFile(t, s.Dir, nodecert.RootFile))
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(root)
	if _, _, err := ca.ValidateCertChain(pool, []byte(readFile(t, s.Dir, nodecert.CertFile)), false); err != nil {
		t.Error(err)
	}
}

func TestRenewRefuses(t *testing.T) {
	s := fixture.Copy(t, fixture.Plain)
	old := certOf(t, s.Dir)
	cluster, err := verifiedDirOf(t, s.Dir, s.Key).State.Cluster()
	require.NoError(t, err)
	secret, other := string(cluster.RootCA.CAKey), anotherRoot(t)
	roots, err := readRoots(os.DirFS(s.Dir))
	require.NoError(t, err)
	for name, c := range map[string]struct {
		change func(*api.Cluster)
		now    time.Time
		want   error
	}{
		"external CA": {func(c *api.Cluster) { c.RootCA.CAKey = nil }, time.Now(), ErrExternalCA},
		"garbage":     {func(c *api.Cluster) { c.RootCA.CAKey = []byte("x") }, time.Now(), errCAKeyNotPEM},
		"an encrypted key": {func(c *api.Cluster) {
			c.RootCA.CAKey = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: []byte("xxx")})
		}, time.Now(), errCAKeyType},
		"another CA":        {func(c *api.Cluster) { c.RootCA.CACert = pemOf(old) }, time.Now(), errCAKeyMismatch},
		"no certificate":    {func(c *api.Cluster) { c.RootCA.CACert = nil }, time.Now(), errReadCACert},
		"CA expired":        {func(*api.Cluster) {}, time.Now().Add(30 * 365 * day), errCAValidity},
		"another root here": {func(c *api.Cluster) { c.RootCA = *other }, time.Now(), errCAUntrusted},
	} {
		t.Run(name, func(t *testing.T) {
			changed := cluster.Copy()
			c.change(changed)
			_, err := reissue(old, changed, roots, c.now)
			if !errors.Is(err, c.want) || strings.Contains(err.Error(), secret[40:60]) {
				t.Errorf("got %v", err)
			}
			if errors.Is(err, errCAUntrusted) && !strings.Contains(err.Error(), nodecert.RootFile) {
				t.Errorf("%v does not name the file", err)
			}
		})
	}
}

// anotherRoot returns the root CA of a cluster with a new CA.
func anotherRoot(t *testing.T) *api.RootCA {
	t.Helper()
	root, err := ca.CreateRootCA("another")
	require.NoError(t, err)
	s, err := root.Signer()
	require.NoError(t, err)
	return &api.RootCA{CACert: root.Certs, CAKey: s.Key}
}

func pemOf(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}
