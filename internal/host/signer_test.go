package host

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// wantPair checks that this host trusts its own signing key.
func wantPair(t *testing.T, cfg config.Config, private string) {
	t.Helper()
	verifier, err := snapshot.VerifierOf(private)
	require.NoError(t, err)
	cfg.TrustedSigners = []string{"another"}
	trusted, err := New(cfg, Options{}).SavedSigners()
	if err != nil || len(trusted) != 2 || trusted[0] != verifier {
		t.Errorf("trusted are %q, %v; the key belongs to %q", trusted, err, verifier)
	}
}

// Concurrent first runs all sign with the same key, the one that is saved.
func TestFirstSigners(t *testing.T) {
	for range 20 {
		cfg := config.Config{StateDir: filepath.Join(t.TempDir(), "state")}
		keys, errs := make([]string, 8), make([]error, 8)
		var wg sync.WaitGroup
		for i := range keys {
			wg.Go(func() { keys[i], errs[i] = New(cfg, Options{}).Signer() })
		}
		wg.Wait()
		for i, key := range keys {
			if errs[i] != nil || key != keys[0] {
				t.Fatalf("run %d has a different key from run 0: %v", i, errs[i])
			}
		}
		wantPair(t, cfg, keys[0])
	}
}

// A verifier that belongs to another key is replaced. Otherwise it would never be corrected.
func TestSignerRepairsItsVerifier(t *testing.T) {
	cfg := config.Config{StateDir: t.TempDir()}
	first, err := New(cfg, Options{}).Signer()
	require.NoError(t, err)
	_, other, err := snapshot.GenerateSigner("swarmdr/other")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(New(cfg, Options{}).VerifierFile(), []byte(other), 0o644))
	again, err := New(cfg, Options{}).Signer()
	if err != nil || again != first {
		t.Errorf("the key has changed: %v", err)
	}
	wantPair(t, cfg, again)
	before, err := os.Stat(New(cfg, Options{}).VerifierFile())
	require.NoError(t, err)
	if _, err := New(cfg, Options{}).Signer(); err != nil {
		t.Fatal(err)
	}
	if after, err := os.Stat(New(cfg, Options{}).VerifierFile()); err != nil || !os.SameFile(before, after) {
		t.Errorf("a matching verifier was rewritten: %v", err)
	}
}

func TestMalformedSigner(t *testing.T) {
	cfg := config.Config{StateDir: t.TempDir()}
	path := filepath.Join(cfg.StateDir, "signing.key")
	require.NoError(t, os.WriteFile(path, []byte("PRIVATE+KEY+cut"), 0o600))
	if _, err := New(cfg, Options{}).Signer(); err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "PRIVATE") {
		t.Errorf("got %v", err)
	}
}
