package cli

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// A server's error must not start a new line in a plan, even if the output is a pipe.
func TestPlanEscapesForeignText(t *testing.T) {
	const forged = "x\nTo run this plan: reboot\x1b[2K"
	for _, situation := range []recovery.Situation{recovery.QuorumLost, recovery.ManagerBroken} {
		var b strings.Builder
		require.NoError(t, printPlan(&b, &recovery.Plan{
			Situation: situation, Warnings: []string{forged}, Broken: []recovery.Broken{{Why: forged}},
			Evidence: recovery.Evidence{
				EngineError: forged, Serving: &recovery.Serving{},
				Peers:    []recovery.Peer{{AgentError: forged, Answer: &recovery.Answer{ClusterID: forged}}},
				Managers: []recovery.Manager{{Error: forged, LogError: forged}},
				Others:   []recovery.Position{{Hostname: forged}},
			},
		}, dataPlan{}, "", true))
		if out := b.String(); strings.Count(out, "\nTo run this plan") != 1 || strings.Contains(out, "\x1b") {
			t.Errorf("%s: %q", situation, out)
		}
	}
}
