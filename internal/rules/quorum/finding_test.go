package quorum_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// With several findings, the verdict names the runbook to start with.
func TestRunbookOfVerdict(t *testing.T) {
	for view, want := range map[string]string{
		"find\nm1 reachable leader\nm2 reachable\nm3 reachable":                       "",
		"find\nm1 reachable leader key=none\nm2 reachable\nm3 reachable":              "",
		"find\nm1 reachable leader\nm2 reachable\nm3 unreachable":                     "manager-broken",
		"find\nm1 reachable leader key=unknown\nm2 reachable key=wrong\nm3 reachable": "unlock-key-lost",
		"find\nm1 reachable\nm2 unreachable\nm3 unreachable":                          "quorum-lost",
		"find\nm1 unreachable locked\nm2 unreachable\nm3 unreachable":                 "locked-after-reboot",
	} {
		if got := quorum.Judge(parseView(t, view)).Runbook(); got != want {
			t.Errorf("%s: %q, want %q", view, got, want)
		}
	}
}

// status finds a new backup before the agent does, whose report still has none.
func TestFoundBackupEndsNoBackup(t *testing.T) {
	v := quorum.View{At: now(), Voters: []quorum.Voter{{ID: "m1", Reach: quorum.Reachable}}}
	v.Backup = quorum.Age{At: now(), Never: true}
	for _, f := range quorum.Judge(v).Findings {
		if f.Code == quorum.CodeNoBackup {
			t.Error(f.Text)
		}
	}
}

func TestAdviceOfAnErrorIsTheRemedy(t *testing.T) {
	const text = "w1 has failed: the share is not mounted. Check the share. If the data is local, run `swarmdr volume policy --remove /srv`"
	f := *new(quorum.Findings).Add(quorum.StatusWarning, quorum.CodeDataNode, "w1", "w1 has failed").Because(text[len("w1 has failed: "):])
	if f.Text != text || f.Description() != "w1 has failed: the share is not mounted" || f.Remedy.WithoutCommands().String() != "Check the share" {
		t.Errorf("got %#v", f)
	}
}
