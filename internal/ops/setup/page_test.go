package setup

import (
	"testing"

	"filippo.io/age"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestPortOfThePage(t *testing.T) {
	identity, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	recipient := identity.Recipient().String()
	for want, existing := range map[string]string{
		"127.0.0.1:23780": "",
		"127.0.0.1:2379":  "recipients: [" + recipient + "]\nagent: {http: '127.0.0.1:2379'}\n",
	} {
		m := Manager{ConfigPath: "/etc/swarmdr/config.yaml", Config: []byte(existing)}
		p, err := NewPlan(m, Answers{Stores: []string{"file:///backups"}, Recipients: []string{recipient}})
		require.NoError(t, err)
		if got := p.Config.Agent.HTTP; got != want {
			t.Errorf("agent.http is %s, want %s", got, want)
		}
	}
}
