package keys

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// hostWith returns a host without a dockerd. key may be zero.
func hostWith(t *testing.T, key unlock.Key) *host.Host {
	cfg, dir := config.Default(), t.TempDir()
	cfg.StateDir = filepath.Join(dir, "state")
	o := host.Options{DockerHost: "unix://" + dir + "/none.sock"}
	if !key.IsZero() {
		o.KeyFile = filepath.Join(dir, "key")
		require.NoError(t, os.WriteFile(o.KeyFile, []byte(key.Reveal()), 0o600))
	}
	return host.New(cfg, o)
}

func TestCheckWithoutDockerd(t *testing.T) {
	swarm, other := fixture.Copy(t, "20.10.24-autolock"), fixture.Copy(t, "26.1.5-autolock")
	for name, key := range map[string]unlock.Key{"right": swarm.Key, "wrong": other.Key, "none": {}} {
		h := hostWith(t, key)
		r, err := Check(t.Context(), h, host.Source{Dir: swarm.Dir})
		require.NoError(t, err)
		if isRight := name == "right"; !r.Locked || r.Opens != isRight || r.SwarmHas != isRight || r.SwarmError == "" {
			t.Errorf("%s: %+v", name, r)
		}
		if _, err := os.Stat(h.Config.StateDir); err == nil {
			t.Errorf("%s: the check has written its state", name)
		}
	}
}

func TestEscrowTakesOnlyAVerifiedKey(t *testing.T) {
	swarm, other := fixture.Copy(t, "20.10.24-autolock"), fixture.Copy(t, "26.1.5-autolock")
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	o := EscrowOptions{Recipients: host.Recipients{Names: []string{recipient}}, Out: filepath.Join(t.TempDir(), "key.age"), Dir: swarm.Dir}
	if _, err := Escrow(t.Context(), hostWith(t, other.Key), o); !errors.Is(err, unlock.ErrWrongKey) {
		t.Errorf("the key of another swarm gives %v", err)
	}
	h := hostWith(t, swarm.Key)
	e, err := Escrow(t.Context(), h, o)
	require.NoError(t, err)
	written, err := os.ReadFile(o.Out)
	if err != nil || e.Fingerprint != swarm.Key.Fingerprint() || strings.Contains(string(written), swarm.Key.Reveal()) {
		t.Errorf("got %+v, %v", e, err)
	}
	if _, err := Escrow(t.Context(), h, o); err == nil {
		t.Error("an escrow was overwritten")
	}
}

// chainedKit returns a host with a kit that trusts m1, which has endorsed m2.
func chainedKit(t *testing.T) (open func() *host.Host, verifiers []string) {
	k, err := kit.New("cluster")
	require.NoError(t, err)
	identity, _, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "kit.txt")
	k.Identity, k.Stores = []byte(identity+"\n"), []kit.Store{{URL: "file://" + dir}}
	text, err := k.Encode(nil)
	require.NoError(t, errors.Join(err, os.WriteFile(path, text, 0o600)))
	ledger, err := kit.Read(t.Context(), file.New(dir), k.Cluster, k.Verifier())
	require.NoError(t, err)
	author := kit.Author{Cluster: k.Cluster, Key: k.Anchor}
	for _, name := range []string{"swarmdr/m1", "swarmdr/m2"} {
		key, verifier, err := snapshot.GenerateSigner(name)
		require.NoError(t, err)
		record, err := author.Sign(kit.Endorsement, verifier, nil)
		require.NoError(t, err)
		require.NoError(t, ledger.Put(t.Context(), file.New(dir), record))
		author.Key, verifiers = key, append(verifiers, verifier)
	}
	return func() *host.Host {
		h, err := hostWith(t, unlock.Key{}).WithKit(t.Context(), host.KitOptions{File: path})
		require.NoError(t, err)
		return h
	}, verifiers
}

func TestRevoke(t *testing.T) {
	open, verifiers := chainedKit(t)
	o := RevokeOptions{Revoke: []string{"m1"}, Keep: []string{"m2"}}
	for want, refused := range map[error]RevokeOptions{
		ErrUnknownSigner: {Revoke: []string{"m"}}, ErrDependents: {Revoke: o.Revoke}, ErrWrongToken: {Revoke: o.Revoke, Keep: o.Keep, Token: "wrong"},
	} {
		if _, err := Revoke(t.Context(), open(), refused); !errors.Is(err, want) {
			t.Errorf("%+v gives %v, want %v", refused, err, want)
		}
	}
	plan, err := Revoke(t.Context(), open(), o)
	require.NoError(t, err)
	if got := open().Kit().Ledger.Trusted()[1:]; plan.Done || !slices.Equal(got, verifiers) {
		t.Fatalf("without a token, the trusted signers become %v", got)
	}
	o.Token = plan.Token
	for range 2 {
		r, err := Revoke(t.Context(), open(), o)
		require.NoError(t, err)
		if got := open().Kit().Ledger.Trusted()[1:]; !r.Done || !slices.Equal(got, verifiers[1:]) {
			t.Errorf("the trusted signers are %v", got)
		}
	}
}
