package nodedir

import (
	"crypto/x509"
	"encoding/pem"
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

// A renewed certificate is one that swarmkit itself takes, of the same node, for
// the same key, valid as long as the engine's own was.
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
				t.Errorf("another profile (-engine +ours):\n%s", d)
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

// profile is what must stay as the engine made it.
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
		want   string
	}{
		"external CA": {func(c *api.Cluster) { c.RootCA.CAKey = nil }, time.Now(), "external"},
		"garbage":     {func(c *api.Cluster) { c.RootCA.CAKey = []byte("x") }, time.Now(), "not a PEM block"},
		"an encrypted key": {func(c *api.Cluster) {
			c.RootCA.CAKey = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: []byte("xxx")})
		}, time.Now(), "encrypted or has an unknown type"},
		"another CA":        {func(c *api.Cluster) { c.RootCA.CACert = pemOf(old) }, time.Now(), "does not match the CA certificate"},
		"no certificate":    {func(c *api.Cluster) { c.RootCA.CACert = nil }, time.Now(), "no certificate"},
		"CA expired":        {func(*api.Cluster) {}, time.Now().Add(30 * 365 * day), "the swarm's CA is valid from"},
		"another root here": {func(c *api.Cluster) { c.RootCA = *other }, time.Now(), "not trusted by certificates/swarm-root-ca.crt"},
	} {
		t.Run(name, func(t *testing.T) {
			changed := cluster.Copy()
			c.change(changed)
			_, err := reissue(old, changed, roots, c.now)
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), secret[40:60]) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// anotherRoot is what a cluster holds whose CA is new.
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
