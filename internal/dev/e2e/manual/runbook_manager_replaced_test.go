package manual_test

import (
	"syscall"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// runbookManagerReplaced rejoins a replaced host that has no agent.
func runbookManagerReplaced(t *testing.T) {
	r := newRunbook(t, "manager-replaced", "m1", lab.Options{Managers: 3, Workers: 1})
	p := r.WithAutopilot(e2e.BriskPilot)
	p.EndAgent("m3", syscall.SIGKILL)
	p.Kill("m3")
	p.Lost["m3"] = true
	p.AwaitDone("m1", membership.Remove)
	p.Start("m3")
	p.AwaitFinding("m1", "m3 was replaced")
	symptom(r, "m1", "swarmdr quorum")
	r.Hosts["the replaced host"] = []string{"m3"}
	r.At("Confirm the problem", "swarmdr autopilot").Said = []string{"demote m3", "promote w1"}
	r.At("Confirm the problem", "swarmdr quorum").Code = 1 // no spare is left
	r.At("What to do", "docker swarm join-token").After = func() {
		cluster, err := p.Client("m1").SwarmInspect(t.Context(), client.SwarmInspectOptions{})
		p.Check(err)
		_, err = p.Client("m3").SwarmJoin(t.Context(), client.SwarmJoinOptions{
			ListenAddr: "0.0.0.0:2377", JoinToken: cluster.Swarm.JoinTokens.Worker, RemoteAddrs: []string{p.Node("m1").Address.String()},
		})
		p.Check(err)
		p.StartAgent("m3")
		p.AwaitDone("m1", membership.Adopt)
	}
	r.At("Verify the result", "swarmdr autopilot").Said = []string{"make m3 a spare"}
	r.Follow()
	p.AwaitSpare("m3")
}
