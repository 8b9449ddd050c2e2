package setup

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func (m *fakeManager) wantSingle(want bool, when string) {
	m.t.Helper()
	if got := m.host().Config.SingleManager; got != want {
		m.t.Errorf("%s: single_manager is %t", when, got)
	}
}

func TestSingleManagerEndsWithMoreManagers(t *testing.T) {
	all := newFakeSwarm(t, 2)
	m := all[0]
	m.managers = all[:1]
	m.mustSetUp(m.withStore())
	m.wantSingle(true, "after the first setup")
	m.managers = all
	m.mustSetUp(Options{})
	m.wantSingle(false, "with two managers")
	m.managers = all[:1]
	m.mustSetUp(Options{})
	m.wantSingle(false, "after the swarm has shrunk")
}

func TestKitRestoresSingleManager(t *testing.T) {
	for _, intended := range []bool{true, false} {
		m := newFakeSwarm(t, 1)[0]
		o := m.withStore()
		o.Answers.SingleManager = &intended
		m.mustSetUp(o)
		require.WriteFile(t, m.path(configFile), "state_dir: "+m.path("new-state")+"\n")
		m.mustSetUp(Options{Kit: m.openKit(m.path(identityFile))})
		m.wantSingle(intended, "after a recovery")
	}
}
