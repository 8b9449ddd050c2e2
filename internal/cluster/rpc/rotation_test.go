package rpc

import (
	"crypto/x509"
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// During a rotation of the CA, managers with certificates from the old and the
// new root can communicate, whichever root is in their own file. Afterwards
// certificates from the old root are refused.
func TestRotationOfTheCA(t *testing.T) {
	s := newSwarm(t)
	old, next := s.ca, newAuthority(t)
	cross := old.crossSign(next)
	var extra []*x509.Certificate
	identity := func(id string, ca *authority, behind []*x509.Certificate, root *x509.Certificate) *Identity {
		dir := swarmDir(t, ca.issue(node{id: id, behind: behind}), unlock.Key{}, root)
		return NewIdentity(IdentityOptions{Dir: dir, Manager: s.roster.Has, Roots: func() []*x509.Certificate { return extra }})
	}
	behind := []*x509.Certificate{cross}
	for _, c := range []struct {
		name             string
		server, client   *Identity
		withOut, withAll bool // without additional roots, with both
	}{
		{"not begun", identity(m1, old, nil, old.cert), identity(m2, old, nil, old.cert), true, true},
		{"one renewed", identity(m1, next, behind, old.cert), identity(m2, old, nil, old.cert), true, true},
		{"both renewed", identity(m1, next, behind, old.cert), identity(m2, next, behind, old.cert), true, true},
		{"one trusts the new", identity(m1, next, behind, next.cert), identity(m2, next, behind, old.cert), true, true},
		{"one renewed without what stands behind", identity(m1, next, nil, next.cert), identity(m2, next, behind, old.cert), false, true},
		{"one missed it", identity(m1, next, behind, next.cert), identity(m2, old, nil, old.cert), false, true},
		{"the other way round", identity(m1, old, nil, old.cert), identity(m2, next, nil, next.cert), false, true},
		{"done", identity(m1, next, behind, next.cert), identity(m2, next, nil, next.cert), true, true},
	} {
		for _, step := range []struct {
			roots []*x509.Certificate
			want  bool
		}{{nil, c.withOut}, {[]*x509.Certificate{old.cert, next.cert}, c.withAll}, {nil, c.withOut}} {
			extra = step.roots
			a := s.agentOf(c.server, backend{}, defaultLimits())
			client := NewClient(c.client)
			_, err := client.Local(t.Context(), a.Peer)
			client.Close()
			if (err == nil) != step.want {
				t.Errorf("%s, %d further roots: %v", c.name, len(extra), err)
			}
		}
	}
}

// A connection from before the rotation is closed when the rotation completes, and the next call uses
// the new certificate.
func TestRotationEndsKeptConnections(t *testing.T) {
	s := newSwarm(t)
	next := newAuthority(t)
	both := roots(s.ca.cert, next.cert)
	var extra = both
	further := func() []*x509.Certificate { return extra() }
	serverDir := swarmDir(t, s.ca.issue(node{id: m1}), unlock.Key{}, s.ca.cert)
	clientDir := swarmDir(t, s.ca.issue(node{id: m2}), unlock.Key{}, s.ca.cert)
	a := s.agentOf(NewIdentity(IdentityOptions{Dir: serverDir, Manager: s.roster.Has, Roots: further}), backend{}, defaultLimits())
	client := s.client(NewIdentity(IdentityOptions{Dir: clientDir, Manager: s.roster.Has, Roots: both}))
	_, err := client.Local(t.Context(), a.Peer)
	require.NoError(t, err)
	writeIdentity(t, serverDir, next.issue(node{id: m1}), unlock.Key{}, next.cert)
	extra = roots()
	if _, err := client.Local(t.Context(), a.Peer); err == nil {
		t.Error("the old root still counts")
	}
	writeIdentity(t, clientDir, next.issue(node{id: m2}), unlock.Key{}, next.cert)
	if _, err := client.Local(t.Context(), a.Peer); err != nil {
		t.Error(err)
	}
}

// A manager with a locked node key can communicate only with the unlock key.
func TestLockedNodeKey(t *testing.T) {
	s := newSwarm(t)
	lock, err := unlock.GenerateKey()
	require.NoError(t, err)
	identity := func(id string, key unlock.Key) *Identity {
		dir := swarmDir(t, s.ca.issue(node{id: id}), lock, s.ca.cert)
		return NewIdentity(IdentityOptions{Dir: dir, Manager: s.roster.Has, Key: keyFunc(key, nil)})
	}
	open, closed := identity(m1, lock), identity(m1, unlock.Key{})
	if _, err := s.client(identity(m2, lock)).Local(t.Context(), s.agentOf(open, backend{}, defaultLimits()).Peer); err != nil {
		t.Error(err)
	}
	if _, err := s.client(identity(m2, lock)).Local(t.Context(), s.agentOf(closed, backend{}, defaultLimits()).Peer); !errors.Is(err, ErrNoAgent) {
		t.Errorf("a locked server: %v", err)
	}
	_, err = s.client(identity(m2, unlock.Key{})).Local(t.Context(), s.agentOf(open, backend{}, defaultLimits()).Peer)
	if !errors.Is(err, ErrNoIdentity) || !errors.Is(err, unlock.ErrLocked) {
		t.Errorf("a locked client: %v", err)
	}
}
