package setup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// withoutKit returns managers that were configured before kits existed. Their agents run.
func withoutKit(t *testing.T, n int) (all []*fakeManager, o KitOptions) {
	all = newFakeSwarm(t, n)
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	require.WriteFile(t, all[0].path(identityFile), identity)
	for _, m := range all {
		text := "# by hand\n" + m.read(configFile) + "recipients: [" + recipient + "]\nstores: ['" + m.store + "']\ntrust_managers: true\nagent: {share_settings: true}\n"
		require.WriteFile(t, m.path(configFile), text)
		require.WriteFile(t, m.path("state/"+host.AgentConfigCopy), text)
		m.agentRuns = true
		m.before["reload"] = func() error {
			return os.WriteFile(m.path("state/"+host.AgentConfigCopy), []byte(m.read(configFile)), 0o600)
		}
	}
	return all, KitOptions{NewKit: NewKit{Path: all[0].path("kit")}, Identities: host.Identities{Files: []string{all[0].path(identityFile)}}}
}

func (m *fakeManager) createKit(o KitOptions) (*KitResult, error) {
	m.calls = nil
	o.Progress, o.Warn = func(string, string) {}, func(string) {}
	r, err := newKitRun(host.Options{ConfigFile: m.path(configFile)}, o)
	if err != nil {
		return nil, err
	}
	r.system = system{engine: m, systemd: systemd{root: m.root, systemctl: m.systemctl}, findAgents: m.findAgents, syncKit: m.syncKit}
	return r.create(m.t.Context())
}

func (m *fakeManager) mustCreateKit(o KitOptions) *KitResult {
	m.t.Helper()
	result, err := m.createKit(o)
	require.NoError(m.t, err)
	return result
}

func (m *fakeManager) kitState() *kitsync.State {
	m.t.Helper()
	state, err := m.syncKit(m.t.Context(), m.host(), kitsync.Options{Cluster: "c"})
	require.NoError(m.t, err)
	return state
}

func (m *fakeManager) revoke(path string, o keys.RevokeOptions) error {
	h, err := m.host().WithKit(m.t.Context(), host.KitOptions{File: path})
	require.NoError(m.t, err)
	plan, err := keys.Revoke(m.t.Context(), h, o)
	if err == nil {
		o.Token = plan.Token
		_, err = keys.Revoke(m.t.Context(), h, o)
	}
	return err
}

func TestCreateKit(t *testing.T) {
	all, o := withoutKit(t, 3)
	m, before := all[0], all[0].read(configFile)
	all[2].agentRuns = false
	result := m.mustCreateKit(o)
	m.wantCalls()
	if !slices.Contains(m.calls, "reload") || !slices.Equal(result.NeedKit, []string{"m3"}) || result.NeedsUnlockKey {
		t.Errorf("result %+v after %q", result, m.calls)
	}
	if added, ok := strings.CutPrefix(m.read(configFile), before); !ok || !strings.HasPrefix(added, "kit:\n") || strings.Count(added, "\n") != 5 {
		t.Errorf("the configuration is\n%s", m.read(configFile))
	}
	k := m.openKit(o.Path)
	if trusted := k.Ledger.Trusted(); len(trusted) != 3 || !slices.Contains(trusted, all[1].signer()) {
		t.Errorf("the kit trusts %q", trusted)
	}
	key, _ := unlock.ParseKey(m.unlockKey)
	_, err := k.UnlockKey(key.Fingerprint())
	require.NoError(t, err)

	text := m.read("kit")
	m.mustCreateKit(o)
	if m.read("kit") != text {
		t.Error("a second run has changed the kit")
	}
	o.Path = m.path("second")
	for _, m := range all[:2] {
		_, err = m.createKit(o)
		wantError(t, err, ErrHasKit)
	}
}

func TestLearnedSignerIsEndorsedWithoutTrustedSigners(t *testing.T) {
	all, o := withoutKit(t, 2)
	all[1].agentRuns = false
	all[0].mustCreateKit(o)
	_, err := all[0].host().LearnSigner(all[1].signer())
	require.NoError(t, err)
	all[0].kitState()
	if trusted := all[0].openKit(o.Path).Ledger.Trusted(); !slices.Contains(trusted, all[1].signer()) {
		t.Errorf("the kit trusts %q", trusted)
	}
}

func TestCreateKitRefuses(t *testing.T) {
	all, o := withoutKit(t, 1)
	m, before := all[0], all[0].read(configFile)
	onIdentity := o
	onIdentity.Path = m.path(identityFile)
	_, err := m.createKit(onIdentity)
	wantError(t, err, errKitExists)
	other, _, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	require.WriteFile(t, m.path(identityFile), other)
	_, err = m.createKit(o)
	wantError(t, err, host.ErrNotRecipient)
	if m.read("kit") != "" || m.read(configFile) != before {
		t.Error("files were written")
	}
	_, err = newFakeSwarm(t, 1)[0].createKit(o)
	wantError(t, err, ErrNotSetUp)
}

func TestReissuedKitEndsTheWarning(t *testing.T) {
	all, o := withoutKit(t, 2)
	first := all[0].mustCreateKit(o)
	all[1].mustSetUp(Options{})
	all[0].store += "-moved"
	for _, m := range all {
		m.mustSetUp(m.withStore())
		if !m.kitState().Outdated {
			t.Errorf("%s does not warn", m.name)
		}
	}
	old, err := host.ReadKit(host.KitOptions{File: o.Path})
	require.NoError(t, err)
	if _, err := all[0].createKit(KitOptions{NewKit: o.NewKit, Old: old}); err == nil {
		t.Error("the old kit is overwritten")
	}
	second := all[0].mustCreateKit(KitOptions{NewKit: NewKit{Path: o.Path + "2"}, Old: old})
	if k := all[0].openKit(second.Kit); second.Anchor != first.Anchor || k.Settings == nil || k.Stores[0].URL != all[0].store {
		t.Errorf("result %+v, settings: %v", second, k.SettingsErr)
	}
	for _, m := range all {
		m.mustSetUp(Options{})
		if m.kitState().Outdated {
			t.Errorf("%s still warns", m.name)
		}
	}
}

func TestRevokedManagerGetsANewSigner(t *testing.T) {
	all := newFakeSwarm(t, 3)
	path := all[0].mustSetUp(all[0].withStore()).Kit
	all[1].mustSetUp(Options{})
	m, old := all[0], all[0].signer()

	wantError(t, m.revoke(path, keys.RevokeOptions{Revoke: []string{old}}), keys.ErrDependents)
	require.NoError(t, m.revoke(path, keys.RevokeOptions{Revoke: []string{old}, Keep: []string{all[1].signer()}}))
	all[1].kitState()
	if trusted, err := all[1].host().SavedSigners(); err != nil || slices.Contains(trusted, old) {
		t.Errorf("m2 trusts %q: %v", trusted, err)
	}
	m.mustSetUp(Options{})
	if trusted := m.openKit(path).Ledger.Trusted(); m.signer() == old || !slices.Contains(trusted, m.signer()) || slices.Contains(trusted, old) {
		t.Errorf("the kit trusts %q", trusted)
	}
}

func TestOnlyManagerIsRevoked(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	path := m.mustSetUp(m.withStore()).Kit
	require.NoError(t, m.revoke(path, keys.RevokeOptions{Revoke: []string{m.signer()}}))
	wantError(t, m.openKit(path).SettingsErr, host.ErrNoRecords)
	m.mustSetUp(Options{Kit: m.openKit(path)})
	require.NoError(t, m.openKit(path).SettingsErr)
}

func TestNewAnchorKeepsRevocations(t *testing.T) {
	all := newFakeSwarm(t, 2)
	m, path := all[0], all[0].mustSetUp(all[0].withStore()).Kit
	all[1].mustSetUp(Options{})
	require.NoError(t, m.revoke(path, keys.RevokeOptions{Revoke: []string{all[1].signer()}}))
	m.kitState()
	m.agentRuns = false
	result := m.mustCreateKit(KitOptions{NewKit: NewKit{Path: m.path("new")}, Identities: host.Identities{Files: []string{path}}, Replace: true})
	if trusted := m.openKit(result.Kit).Ledger.Trusted(); len(trusted) != 2 || trusted[1] != m.signer() {
		t.Errorf("the new kit trusts %q", trusted)
	}
}

func TestEmptiedAndAddedStoresAreFilled(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	path := m.mustSetUp(m.withStore()).Kit
	first, _ := unlock.ParseKey(m.unlockKey)
	m.unlockKey = keyText("E")
	added := "file://" + m.path("added")
	m.mustSetUp(Options{Answers: Answers{Stores: []string{m.store, added}}})
	if h, err := m.host().WithKit(t.Context(), host.KitOptions{File: path}); err != nil || len(h.StoreConfigs()) != 2 {
		t.Errorf("the kit does not find the added store: %v", err)
	}
	for _, emptied := range []string{added, m.store} {
		require.NoError(t, os.RemoveAll(strings.TrimPrefix(emptied, "file://")+"/recovery-kit"))
	}
	kept, _ := filepath.Glob(m.path(keyFile) + ".*")
	require.NoError(t, os.Remove(kept[0]))
	m.kitState()
	require.NoError(t, os.RemoveAll(strings.TrimPrefix(m.store, "file://")))
	h, err := m.host().WithStores(added).WithKit(t.Context(), host.KitOptions{File: path})
	require.NoError(t, err)
	_, err = h.Kit().UnlockKey(first.Fingerprint())
	require.NoError(t, err)
	require.NoError(t, h.Kit().SettingsErr)
}

func TestNewAnchorNeedsAnIdentity(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	m.mustSetUp(m.withStore())
	m.agentRuns = false
	before := m.read(configFile)
	o := KitOptions{NewKit: NewKit{Path: m.path("new")}, Replace: true}
	_, err := m.createKit(o)
	wantError(t, err, ErrNeedsIdentity)
	if m.read("new") != "" || m.read(configFile) != before {
		t.Error("files were written")
	}
	o.WithoutIdentity = true
	if m.mustCreateKit(o).HasIdentity {
		t.Error("the kit has an identity")
	}
}

func TestNewKitMovesTheOtherManagers(t *testing.T) {
	all := newFakeSwarm(t, 2)
	m, path := all[0], all[0].mustSetUp(all[0].withStore()).Kit
	all[1].mustSetUp(Options{})
	old, err := host.ReadKit(host.KitOptions{File: path})
	require.NoError(t, err)
	m.before["reload"] = func() error { return errFault } // do not wait for the agent
	wantFlags := func(name string, o KitOptions, want string) {
		t.Helper()
		o.Path = m.path(name)
		for range 2 { // as after an interruption
			if got := m.mustCreateKit(o).MoveFlags; got != want {
				t.Errorf("%s: flags %q, want %q", name, got, want)
			}
		}
	}
	wantFlags("same", KitOptions{Old: old}, "")

	m.store += "-moved"
	m.mustSetUp(m.withStore())
	if steps := strings.Join(m.steps, "\n"); !strings.Contains(steps, "`swarmdr setup --store "+m.store+"` on the others") {
		t.Errorf("after the move:\n%s", steps)
	}
	wantFlags("moved", KitOptions{Old: old}, " --store "+m.store)

	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	require.WriteFile(t, m.path("identity"), identity)
	m.mustSetUp(Options{Answers: Answers{Recipients: []string{recipient}}})
	if steps := strings.Join(m.steps, "\n"); !strings.Contains(steps, "cannot decrypt") || strings.Contains(steps, "kit alone") {
		t.Errorf("with another recipient:\n%s", steps)
	}
	ids := host.Identities{Files: []string{m.path("identity")}}
	wantFlags("rekeyed", KitOptions{Old: old, Identities: ids}, " --recipient "+recipient+" --store "+m.store)
	wantFlags("replaced", KitOptions{Replace: true, Identities: ids}, " --recipient "+recipient+" --store "+m.store)
}
