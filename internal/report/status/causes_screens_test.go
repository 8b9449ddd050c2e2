package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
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

// The evidence is derived: m1 has autolock, and has started after its certificate expired.
func TestExpiredCertificateHidesTheLock(t *testing.T) {
	now := time.Date(2027, 5, 1, 0, 0, 0, 0, time.UTC)
	facts := &quorum.Facts{Locked: true, CertificateNotBefore: now.AddDate(0, 0, -120), CertificateNotAfter: now.AddDate(0, 0, -30)}
	for name, others := range map[string]quorum.Reach{"expired-all": quorum.Unreachable, "expired-one": quorum.Reachable} {
		v := quorum.Judge(quorum.View{At: now, Self: "m1", Voters: []quorum.Voter{
			{ID: "m1", Hostname: "m1", Reach: quorum.Unreachable, Facts: facts},
			{ID: "m2", Hostname: "m2", Reach: others},
			{ID: "m3", Hostname: "m3", Reach: others},
		}})
		r := health.Report{At: now, Local: health.Local{Hostname: "m1"}}
		r.Quorum = health.Quorum{Sentence: v.Sentence(), Voters: v.Voters, Reachable: v.Reachable, Majority: v.Majority, Findings: v.Findings}
		r.Quorum.Causes = cause.Diagnose(cause.Evidence{Now: now, State: cause.Locked, Self: "m1", Verdict: v, NotBefore: facts.CertificateNotBefore, NotAfter: facts.CertificateNotAfter})
		for _, m := range v.View.Voters {
			r.Quorum.Managers = append(r.Quorum.Managers, health.Member{Hostname: m.ID, Reach: m.Reach.String(), Self: m.ID == "m1"})
		}
		scenario.Golden(t, "testdata/screens/"+name+".txt", status.Summarize(r, true, true).Text(terminal.Screen{Columns: 100}))
	}
}
