package health_test

import (
	"context"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The escrow state is reported only for the key that decrypts the node key.
func TestEscrow(t *testing.T) {
	recorded := fixture.Copy(t, fixture.Autolock)
	key, state, hasRecipients := recorded.Key, t.TempDir(), true
	l := health.NewInspector(health.LocalOptions{
		Dir: recorded.Dir, StateDir: state, Escrow: func() bool { return hasRecipients },
		Key: func(context.Context) (unlock.Key, error) { return key, nil },
	})
	local := inspect(t, l)
	if local.Escrow != quorum.EscrowNone || len(local.Errors) > 0 {
		t.Errorf("without an escrow %q, %q", local.Escrow, local.Errors)
	}
	history, err := keyring.Load(state)
	require.NoError(t, err)
	history.Note(local.ClusterID, "another", 1, time.Now()).Escrowed("/root/another.age")
	saveHistory(t, history, state)
	if local := inspect(t, l); local.Escrow != quorum.EscrowOld {
		t.Errorf("with one of another key %q", local.Escrow)
	}
	history.Note(local.ClusterID, key.Fingerprint(), 2, time.Now()).Escrowed("/root/key.age")
	saveHistory(t, history, state)
	if local := inspect(t, l); local.Escrow != quorum.EscrowKnown {
		t.Errorf("with one %q", local.Escrow)
	}
	hasRecipients = false
	if local := inspect(t, l); local.Escrow != quorum.EscrowKnown {
		t.Errorf("without recipients, but with an escrow %q", local.Escrow)
	}
	saveHistory(t, &keyring.History{Format: history.Format}, state)
	if local := inspect(t, l); local.Escrow != "" {
		t.Errorf("without recipients and without an escrow %q", local.Escrow)
	}
	l = health.NewInspector(health.LocalOptions{Dir: recorded.Dir, StateDir: state, Escrow: func() bool { return true }})
	if local := inspect(t, l); local.Escrow != "" {
		t.Errorf("without a key %q", local.Escrow)
	}
}

func saveHistory(t *testing.T, h *keyring.History, stateDir string) {
	t.Helper()
	require.NoError(t, h.Save(stateDir))
}
