package rpc

import (
	"bytes"
	"crypto/ecdsa"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The identity of each recorded manager can be read, for all Docker Engine versions, locked or not,
// and even during a rotation of keys or of the CA.
func TestIdentityOfRealManagers(t *testing.T) {
	for _, name := range append(fixture.Managers(t), fixture.States(t)...) {
		s := fixture.Copy(t, name)
		id := NewIdentity(IdentityOptions{Dir: s.Dir, Key: func() (unlock.Key, error) { return s.Key, nil }})
		nodeID, err := id.NodeID()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		clusterID, err := id.ClusterID()
		if err != nil || len(nodeID) != 25 || len(clusterID) != 25 {
			t.Errorf("%s: node %q of cluster %q, %v", name, nodeID, clusterID, err)
		}
	}
}

func TestUnusableIdentity(t *testing.T) {
	worker := fixture.Copy(t, fixture.Worker)
	locked := fixture.Copy(t, fixture.Autolock)
	wrong, err := unlock.GenerateKey()
	require.NoError(t, err)
	broken := fixture.Copy(t, fixture.Plain)
	replace(t, broken.Dir, nodecert.CertFile, []byte("nothing"))
	mixed := fixture.Copy(t, fixture.Plain)
	otherKey, err := os.ReadFile(filepath.Join(fixture.Dir(t, fixture.RootRotation), "swarm", nodecert.KeyFile))
	require.NoError(t, err)
	replace(t, mixed.Dir, nodecert.KeyFile, otherKey)
	errVault := errors.New("the vault is closed")
	for _, c := range []struct {
		name string
		o    IdentityOptions
		want error
		text string
	}{
		{"no swarm", IdentityOptions{Dir: t.TempDir()}, fs.ErrNotExist, "swarm-node.crt"},
		{"worker", IdentityOptions{Dir: worker.Dir}, nil, "swarm-worker"},
		{"locked", IdentityOptions{Dir: locked.Dir}, unlock.ErrLocked, ""},
		{"wrong key", IdentityOptions{Dir: locked.Dir, Key: keyFunc(wrong, nil)}, unlock.ErrWrongKey, ""},
		{"key fails", IdentityOptions{Dir: locked.Dir, Key: keyFunc(unlock.Key{}, errVault)}, errVault, ""},
		{"broken", IdentityOptions{Dir: broken.Dir}, nil, "read certificates/swarm-node.crt: no certificate"},
		{"key of another node", IdentityOptions{Dir: mixed.Dir}, errKeyMismatch, ""},
	} {
		_, err := NewIdentity(c.o).NodeID()
		if !errors.Is(err, ErrNoIdentity) || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// Files given instead of the directory are used, even with another certificate.
func TestIdentityOfOtherFiles(t *testing.T) {
	here, saved := fixture.Copy(t, fixture.Plain), fixture.Copy(t, fixture.Autolock)
	var other fs.FS
	id := NewIdentity(IdentityOptions{Dir: here.Dir, Other: func() fs.FS { return other }, Key: keyFunc(saved.Key, nil)})
	first, err := id.ClusterID()
	require.NoError(t, err)
	other = os.DirFS(saved.Dir)
	if second, err := id.ClusterID(); err != nil || second == first {
		t.Errorf("the cluster was %s and is %s, %v", first, second, err)
	}
}

func keyFunc(key unlock.Key, err error) func() (unlock.Key, error) {
	return func() (unlock.Key, error) { return key, err }
}

// The unlock key is requested when a locked file is read, and not again.
func TestKeyIsAskedForOnce(t *testing.T) {
	for name, want := range map[string]int{fixture.Autolock: 1, fixture.Plain: 0} {
		s, asked := fixture.Copy(t, name), 0
		id := NewIdentity(IdentityOptions{Dir: s.Dir, Key: func() (unlock.Key, error) {
			asked++
			return s.Key, nil
		}})
		for range 3 {
			_, err := id.NodeID()
			require.NoError(t, err)
		}
		if asked != want {
			t.Errorf("%s: asked %d times", name, asked)
		}
	}
}

// Unreadable files are read again when they change, otherwise only after a
// while, because the key may come from a slow command.
func TestIdentityTriesAgain(t *testing.T) {
	s := fixture.Copy(t, fixture.Autolock)
	synctest.Test(t, func(t *testing.T) {
		asked, key := 0, unlock.Key{}
		id := NewIdentity(IdentityOptions{Dir: s.Dir, Key: func() (unlock.Key, error) {
			asked++
			return key, nil
		}})
		for range 3 {
			if _, err := id.NodeID(); !errors.Is(err, unlock.ErrLocked) {
				t.Fatal(err)
			}
		}
		if asked != 1 {
			t.Errorf("asked %d times at once", asked)
		}
		key = s.Key
		time.Sleep(retryInterval)
		if _, err := id.NodeID(); err != nil || asked != 2 {
			t.Errorf("asked %d times, %v", asked, err)
		}
	})
}

// A renewed certificate is used at once. The last pair stays in use between the two writes of dockerd,
// and if the unlock key is an old one. A node that left or joined another swarm stops using the old
// pair.
func TestIdentityFollowsTheFiles(t *testing.T) {
	ca := newAuthority(t)
	dir := swarmDir(t, ca.issue(node{id: m1}), unlock.Key{}, ca.cert)
	id := NewIdentity(IdentityOptions{Dir: dir})
	leafOf := func() string {
		t.Helper()
		c, err := id.current()
		require.NoError(t, err)
		return c.leaf.SerialNumber.String()
	}
	first := leafOf()
	renewed := ca.issue(node{id: m1})
	replace(t, dir, nodecert.KeyFile, keyPEM(t, renewed, unlock.Key{}))
	if leafOf() != first {
		t.Error("the new key went with the old certificate")
	}
	replace(t, dir, nodecert.CertFile, chainPEM(renewed))
	if leafOf() != renewed.Leaf.SerialNumber.String() {
		t.Error("the renewed certificate is not taken")
	}
	lock, err := unlock.GenerateKey()
	require.NoError(t, err)
	again := ca.issue(node{id: m1})
	writeIdentity(t, dir, again, lock, ca.cert)
	if leafOf() != renewed.Leaf.SerialNumber.String() {
		t.Error("the last pair is gone though the new one cannot be opened")
	}
	writeIdentity(t, dir, ca.issue(node{id: m1, cluster: "other"}), lock, ca.cert)
	if _, err := id.NodeID(); !errors.Is(err, unlock.ErrLocked) {
		t.Errorf("in another swarm: %v", err)
	}
	writeIdentity(t, dir, again, unlock.Key{}, ca.cert)
	require.NoError(t, os.Remove(filepath.Join(dir, nodecert.KeyFile)))
	if _, err := id.NodeID(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after leaving: %v", err)
	}
}

// A process that starts while dockerd renews the certificate reads a matching pair, even if dockerd
// writes both files between the two reads.
func TestIdentityReadDuringARenewal(t *testing.T) {
	ca := newAuthority(t)
	lock, err := unlock.GenerateKey()
	require.NoError(t, err)
	renewed := ca.issue(node{id: m1})
	dir := swarmDir(t, renewed, lock, ca.cert)
	replace(t, dir, nodecert.CertFile, chainPEM(ca.issue(node{id: m1})))
	id := NewIdentity(IdentityOptions{Dir: dir, Key: func() (unlock.Key, error) { // the certificate was already read
		replace(t, dir, nodecert.CertFile, chainPEM(renewed))
		return lock, nil
	}})
	if c, err := id.current(); err != nil || !c.leaf.Equal(renewed.Leaf) {
		t.Errorf("got %v", err)
	}
}

// A new CA file is used at once, even with the old pair.
func TestRootsFollowTheFile(t *testing.T) {
	ca, next := newAuthority(t), newAuthority(t)
	dir := swarmDir(t, ca.issue(node{id: m1}), unlock.Key{}, ca.cert)
	id := NewIdentity(IdentityOptions{Dir: dir})
	_, err := id.current()
	require.NoError(t, err)
	replace(t, dir, nodecert.KeyFile, keyPEM(t, ca.issue(node{id: m1}), unlock.Key{}))
	replace(t, dir, nodecert.RootFile, pemOf("CERTIFICATE", next.cert.Raw))
	c, err := id.current()
	require.NoError(t, err)
	if len(c.roots) != 1 || !c.roots[0].Equal(next.cert) {
		t.Error("the old CA is still trusted")
	}
}

func TestIdentityPrintsNothing(t *testing.T) {
	ca := newAuthority(t)
	pair := ca.issue(node{id: m1})
	lock, err := unlock.GenerateKey()
	require.NoError(t, err)
	id := NewIdentity(IdentityOptions{Dir: swarmDir(t, pair, lock, ca.cert), Key: keyFunc(lock, nil)})
	creds, err := id.current()
	require.NoError(t, err)
	d, err := pair.PrivateKey.(*ecdsa.PrivateKey).Bytes()
	require.NoError(t, err)
	type outer struct{ Inner any }
	for _, v := range []any{id, *creds, creds, outer{id}, outer{creds}, *id.last.Load()} {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
			wantNoCanary(t, verb, fmt.Sprintf(verb, v), d)
		}
	}
}

// wantNoCanary searches for the bytes in all forms that printing could give
// them.
func wantNoCanary(t testing.TB, where, text string, secrets ...[]byte) {
	t.Helper()
	for _, secret := range secrets {
		forms := []string{
			string(secret), hex.EncodeToString(secret), strings.ToUpper(hex.EncodeToString(secret)),
			base64.StdEncoding.EncodeToString(secret), base64.RawStdEncoding.EncodeToString(secret),
			strings.Trim(fmt.Sprint(secret), "[]"), strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%#v", secret), "[]byte{"), "}"),
		}
		for _, form := range forms {
			if bytes.Contains([]byte(text), []byte(form)) {
				t.Errorf("%s: a secret is in\n%s", where, text)
				return
			}
		}
	}
}
