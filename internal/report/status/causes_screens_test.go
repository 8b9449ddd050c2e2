package status_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// TestCauseScreens uses derived evidence: dockerd's messages, with the paths and commands of a host with systemd.
func TestCauseScreens(t *testing.T) {
	const dir = "/var/lib/docker/swarm"
	volumes := cause.DatabaseKinds()[0]
	for name, e := range map[string]cause.Evidence{
		"empty-data-root": {LostDir: dir},
		"rolled-back":     {Dir: dir, Log: []string{"panic: tocommit(52) is out of range [lastIndex(28)]. Was the raft log corrupted, truncated, or lost?"}},
		"damaged-database": {
			Dir: dir, Log: []string{"panic: invalid freelist page: 0, page type is unknown<00>"},
			Databases: []cause.Database{{Path: "/var/lib/docker/" + volumes.Pattern, Damage: "page 3 is invalid", Contents: volumes.Contents}},
		},
	} {
		e.State = cause.Down
		e.Self = "id3"
		e.Verdict = quorum.Judge(quorum.View{Voters: []quorum.Voter{
			{ID: "id1", Hostname: "m1", Addr: "10.0.1.11:2377", Reach: quorum.Reachable},
			{ID: "id2", Hostname: "m2", Addr: "10.0.1.12:2377", Reach: quorum.Reachable},
			{ID: "id3", Hostname: "m3", Addr: "10.0.1.13:2377", Reach: quorum.Unreachable},
		}})
		e.Control = cause.Control{
			Stop:  []string{"systemctl stop docker.socket docker.service"},
			Start: []string{"systemctl reset-failed docker.socket docker.service", "systemctl start docker.service"},
		}
		causes := cause.Diagnose(e)
		scenario.Golden(t, "testdata/screens/cause-"+name+".txt", status.CausesText(terminal.Screen{Columns: 100}, causes))
		for _, columns := range []int{80, 120} {
			for line := range strings.SplitSeq(status.CausesText(terminal.Screen{Columns: columns}, causes), "\n") {
				if len(line) > columns && !strings.Contains(line, " $ ") {
					t.Errorf("%s exceeds %d columns: %s", name, columns, line)
				}
			}
		}
	}
}
