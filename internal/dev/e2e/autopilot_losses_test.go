package e2e

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

var lossEvery = flag.Duration("autopilot.loss-every", 3*time.Minute, "the time between two lost managers")

const (
	// lossReplaceAfter leaves the time for an election, and for the spares to find the new leader.
	lossReplaceAfter = 90 * time.Second
	// maxMargin is the promised time from the end of replace_after until the margin is restored.
	maxMargin = 20 * time.Second
)

// TestAutopilotLosses permanently loses four managers, the leader and a follower in turn.
func TestAutopilotLosses(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, func(t *testing.T, m swarmCase) {
		p := newFixture(t, m.lab(3, 4)).withAutopilot(fmt.Sprintf("mode: act, managers: 3, replace_after: %v, cooldown: 1m", lossReplaceAfter))
		p.populate("m1")
		var acked []string
		var lostAt time.Time
		for i := range 4 {
			time.Sleep(time.Until(lostAt.Add(*lossEvery)))
			voters := p.awaitVoters()
			victim := voters[i%2]
			acked = append(acked, p.secrets(victim, fmt.Sprint("loss", i), 2)...)
			sameZone := slices.ContainsFunc(p.hosts, func(name string) bool {
				return !p.lost[name] && !slices.Contains(voters, name) && zoneOf(name) == zoneOf(victim)
			})
			lostAt = time.Now()
			p.loseHost(victim)
			time.Sleep(lossReplaceAfter / 2)
			after := p.awaitVoters()
			over := time.Since(lostAt) - lossReplaceAfter
			t.Logf("loss %d: %s (leader: %t); %v after replace_after + %.1f s", i+1, victim, i%2 == 0, after, over.Seconds())
			if over < 0 || over > maxMargin {
				t.Errorf("want 0 to %v", maxMargin)
			}
			if sameZone && !slices.ContainsFunc(after, func(name string) bool { return zoneOf(name) == zoneOf(victim) }) {
				t.Errorf("zone %s has a spare and no manager", zoneOf(victim))
			}
		}
		p.wantSecrets(p.awaitVoters()[0], acked)
	})
}

// TestLossesWithoutAutopilot is the control: without the autopilot, the second failure loses the
// quorum.
func TestLossesWithoutAutopilot(t *testing.T) {
	tier.Need(t, tier.Matrix)
	p := newFixture(t, lab.Options{Managers: 3, Workers: 4, Autolock: true}).withSpares("")
	p.startAgent(p.hosts...)
	p.loseHost("m1")
	time.Sleep(*lossEvery)
	p.secrets("m3", "between", 1)
	p.loseHost("m2")
	p.awaitFinding("m3", `"quorum-lost"`)
	if _, err := p.secret("m3", "after"); err == nil {
		t.Error("one manager of three takes a write")
	}
}
