package setup

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func (m *fakeManager) openKit(path string) *host.Kit {
	m.t.Helper()
	h, err := m.host().WithKit(m.t.Context(), host.KitOptions{File: path})
	require.NoError(m.t, err)
	return h.Kit()
}

func (m *fakeManager) signer() string {
	own, err := m.host().OwnSigner()
	require.NoError(m.t, err)
	return own
}

func TestKitRestoresALostManager(t *testing.T) {
	all := newFakeSwarm(t, 3)
	path := all[0].mustSetUp(all[0].withStore()).Kit
	all[1].mustSetUp(Options{})
	all[0].agentRuns, all[1].agentRuns = false, false

	m := all[2]
	m.mustSetUp(Options{Kit: m.openKit(path)})
	trusted, err := m.host().SavedSigners()
	require.NoError(t, err)
	k := m.openKit(path)
	for _, other := range all {
		if !slices.Contains(trusted, other.signer()) || !slices.Contains(k.Ledger.Trusted(), other.signer()) {
			t.Errorf("%s is not trusted: the manager has %q, the kit %q", other.name, trusted, k.Ledger.Trusted())
		}
	}
	if got, want := m.host().Config, all[0].host().Config; !slices.Equal(got.Recipients, want.Recipients) || got.Kit.Anchor != want.Kit.Anchor {
		t.Errorf("the configuration is\n%s", m.read(configFile))
	}
}

func TestUnlockKeyIsStoredOnlyOnRequest(t *testing.T) {
	key, err := unlock.ParseKey(keyText("A"))
	require.NoError(t, err)
	m := newFakeSwarm(t, 1)[0]
	o := m.withStore()
	o.Answers.SeparateUnlockKey = new(true)
	path := m.mustSetUp(o).Kit
	if result := m.mustSetUp(Options{}); !result.NeedsUnlockKey {
		t.Errorf("result %+v", result)
	}
	_, err = m.openKit(path).UnlockKey(key.Fingerprint())
	wantError(t, err, host.ErrKeyNotStored)

	m.mustSetUp(Options{Answers: Answers{SeparateUnlockKey: new(false)}})
	if got, err := m.openKit(path).UnlockKey(key.Fingerprint()); err != nil || !got.Equal(key) {
		t.Errorf("the key is not stored: %v", err)
	}
}

func TestIdentityIsNeverReplaced(t *testing.T) {
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	m := newFakeSwarm(t, 1)[0]
	require.WriteFile(t, m.path(identityFile), identity)
	result := m.mustSetUp(m.withStore())
	if m.read(identityFile) != identity || !strings.Contains(m.read("root/"+DefaultKitName), identity) || result.Recipients[0] != recipient {
		t.Errorf("result %+v", result)
	}

	m = newFakeSwarm(t, 1)[0]
	m.before["claim"] = func() error { // another run writes its kit meanwhile
		require.WriteFile(t, m.path(identityFile), identity)
		return nil
	}
	_, err = m.setUp(m.withStore())
	wantError(t, err, os.ErrExist)
	if m.read(identityFile) != identity {
		t.Error("the identity was replaced")
	}
}
