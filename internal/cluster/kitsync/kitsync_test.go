package kitsync

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// rig is a kit and a directory store. Its managers have a recorded swarm directory, and no dockerd.
type rig struct {
	*testing.T
	kit              *kit.Kit
	store, recipient string
	options          Options
}

func newRig(t *testing.T) *rig {
	swarm := fixture.Copy(t, "20.10.24-autolock")
	k, err := kit.New("cluster")
	require.NoError(t, err)
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	k.Identity = []byte(identity + "\n")
	return &rig{t, k, t.TempDir(), recipient, Options{Dir: swarm.Dir, Cluster: k.Cluster, Key: swarm.Key, Managers: []kit.Manager{{NodeID: "n1", Hostname: "m1"}}}}
}

func (r *rig) manager() (h *host.Host, verifier string) {
	dir := r.TempDir()
	path := filepath.Join(dir, "config.yaml")
	require.WriteFile(r.T, path, fmt.Sprintf("state_dir: %s/state\nstores: [file://%s]\nrecipients: [%s]\nkit: {anchor: %s, store_unlock_key: true}\n", dir, r.store, r.recipient, r.kit.Verifier()))
	h, err := host.Open(host.Options{ConfigFile: path, DockerHost: "unix://" + dir + "/none.sock"})
	require.NoError(r, err)
	key, err := h.Signer()
	require.NoError(r, err)
	verifier, err = snapshot.VerifierOf(key)
	require.NoError(r, err)
	return h, verifier
}

func (r *rig) sync(h *host.Host, withAnchor bool, signers ...string) *State {
	r.Helper()
	o := r.options
	o.Signers = signers
	if withAnchor {
		o.Anchor, o.Identity = r.kit.Anchor, r.kit.Identity
	}
	s, err := Sync(r.Context(), h, o)
	require.NoError(r, err)
	return s
}

func (r *rig) ledger() *kit.Ledger {
	l, err := kit.Read(r.Context(), file.New(r.store), r.kit.Cluster, r.kit.Verifier())
	require.NoError(r, err)
	return l
}

func TestSyncRefillsAnEmptiedStore(t *testing.T) {
	r := newRig(t)
	h, _ := r.manager()
	r.sync(h, true)
	count := len(r.ledger().Records)
	r.sync(h, false)
	if got := len(r.ledger().Records); got != count {
		t.Errorf("a second run has changed %d records to %d", count, got)
	}

	require.NoError(t, os.RemoveAll(filepath.Join(r.store, "recovery-kit")))
	s, err := Inspect(t.Context(), h, r.options)
	if err != nil || s.Trusted || s.HasKey || s.HasSettings || !s.Endorsed || len(r.ledger().Records) > 0 {
		t.Errorf("Inspect of an empty store gives %+v, %v", s, err)
	}
	if s := r.sync(h, false); !s.Trusted || !s.HasKey || !s.HasSettings || len(r.ledger().Records) != count {
		t.Errorf("without the kit, the manager restores only %+v", s)
	}
}

func TestTrustFollowsEndorsementsAndRevocations(t *testing.T) {
	r := newRig(t)
	first, _ := r.manager()
	second, verifier := r.manager()
	_, stranger := r.manager()
	r.sync(first, true)
	if s := r.sync(second, false, stranger); s.Trusted || slices.Contains(r.ledger().Trusted(), stranger) {
		t.Error("a manager has made itself or another one trusted")
	}
	r.sync(first, false, verifier)
	if !r.sync(second, false).Trusted {
		t.Error("the endorsement has no effect")
	}

	revocation, err := kit.Author{Cluster: r.kit.Cluster, Key: r.kit.Anchor}.Sign(kit.Revocation, verifier, nil)
	require.NoError(t, err)
	require.NoError(t, r.ledger().Put(t.Context(), file.New(r.store), revocation))
	r.sync(first, false, verifier)
	revoked, err := first.RevokedSigners()
	if s := r.sync(second, false); s.Trusted || !s.Revoked || err != nil || !slices.Contains(revoked, verifier) {
		t.Errorf("after the revocation: %+v, %v, %v", s, revoked, err)
	}
}

func TestOtherRecipients(t *testing.T) {
	r := newRig(t)
	h, _ := r.manager()
	r.sync(h, true)
	_, other, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	for _, recipients := range [][]string{{r.recipient, other}, {other}, {r.recipient}} {
		h.Config.Recipients = recipients
		if s := r.sync(h, false); s.OtherRecipients == slices.Contains(recipients, r.recipient) || !s.HasKey {
			t.Errorf("with %d recipients: %+v", len(recipients), s)
		}
	}
}

func TestSeparateUnlockKeyIsNotStored(t *testing.T) {
	r := newRig(t)
	h, _ := r.manager()
	h.Config.Kit.StoreUnlockKey = false
	if s := r.sync(h, true); s.HasKey || len(r.ledger().Find(kit.UnlockKey)) > 0 || KeepsKey(t.Context(), h, r.kit.Cluster, r.options.Key.Fingerprint()) {
		t.Errorf("the key is stored: %+v", s)
	}
}

func TestManagerWithoutAgentTrustsANewerOne(t *testing.T) {
	r := newRig(t)
	h, own := r.manager()
	r.sync(h, true)
	newer, signer := r.manager()
	_, stranger := r.manager()
	r.sync(newer, true)
	r.sync(newer, false, stranger) // only the kit's own endorsements count

	cfg := h.Config
	cfg.TrustedSigners = []string{own}
	cfg.TrustManagers = true
	cfg.Agent.Socket = filepath.Join(t.TempDir(), "none")
	_, err := h.RememberCluster(t.Context(), r.kit.Cluster)
	require.NoError(t, err)
	trusted, err := h.WithConfig(cfg).TrustedSigners(t.Context())
	if err != nil || !slices.Contains(trusted, signer) || slices.Contains(trusted, stranger) {
		t.Errorf("got %q, %v", trusted, err)
	}

	require.NoError(t, h.Revoke([]string{signer}))
	if trusted, _ := h.WithConfig(cfg).TrustedSigners(t.Context()); slices.Contains(trusted, signer) {
		t.Error("a revoked signer is trusted")
	}
	if h.WithConfig(cfg).WithStores("file:///dev/null/store").CheckSigners(t.Context()) == nil {
		t.Error("the signers count as known although no store has answered")
	}
}
