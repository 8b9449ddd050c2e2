package restore_test

import "github.com/swarmdr/swarmdr/internal/dev/test/require"

// checkAgreement judges the swarm as it is, and as it would be after a rollback of each service to its previous image.
func (m *model) checkAgreement() {
	state, err := m.Workloads(m.Context())
	require.NoError(m, err)
	m.WantOneVerdict(state)

	hasRollback := false
	for i, s := range state.Services {
		if image := m.images[s.Name]; image != nil && image.previous != "" {
			state.Services[i].Image = image.previous
			hasRollback = true
		}
	}
	if hasRollback {
		m.WantOneVerdict(state)
	}
}
