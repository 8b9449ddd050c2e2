package runbook

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// The values must be valid for a shell and for ssh, and an unreachable manager must not be called
// lost.
func TestPlaceholders(t *testing.T) {
	p := placeholders{user: "root", values: configuredValues(config.Config{
		Recipients: []string{"age1abc", "ssh-ed25519 AAAA me"}, Drill: config.Drill{IdentityFile: "/root/identity.txt"},
	})}
	p.addManagers([]health.Member{
		{Hostname: "m1", Addr: "[fd00::1]:2377", Reach: "unreachable"},
		{Hostname: "m2", Addr: "10.0.0.2:2377", Reach: "reachable"},
	})
	for name, want := range map[string]string{
		"LOST": "", "MANAGERS": "--manager m1=ssh://root@[fd00::1]", "SERVING": "--manager m2=ssh://root@10.0.0.2",
		"OTHERS":    "--manager m1=ssh://root@[fd00::1] --manager m2=ssh://root@10.0.0.2",
		"RECIPIENT": "age1abc --recipient 'ssh-ed25519 AAAA me'", "IDENTITY": "/root/identity.txt",
	} {
		if got := p.values[name]; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestForPage(t *testing.T) {
	report := &health.Report{Quorum: health.Quorum{Source: "log", Managers: []health.Member{
		{Hostname: "m1", Addr: "10.0.0.1:2377", Reach: "unreachable"},
	}}}
	for want, report := range map[string]*health.Report{"> Nothing is known": nil, "> Names and addresses are those in the raft log": report} {
		text, err := ForPage("quorum-lost", config.Default(), report)
		require.NoError(t, err)
		if title, rest, _ := strings.Cut(text, "\n\n"); !strings.HasPrefix(title, "# ") || !strings.HasPrefix(rest, want) {
			t.Errorf("want the title and then %q:\n%s", want, text)
		}
	}
}

func TestNothingIsGuessed(t *testing.T) {
	q := health.Quorum{Managers: []health.Member{
		{Hostname: "m1", Addr: "127.0.0.1:2377", Reach: "reachable", Self: true}, {Hostname: "m2", Addr: "10.0.0.2:2377", Reach: "unreachable"},
	}}
	configured := config.Default()
	configured.Recipients = []string{"age1abc"}
	for _, c := range []struct {
		runbook, word string
		cfg           config.Config
		filled        bool
	}{
		{"torn-wal", "STORE", configured, true},
		{"torn-wal", "STORE", config.Default(), false},
		{"snapshot-bad", "STORE", configured, false},
		{"ransomware", "STORE", configured, false},
		{"replace-host", "ADDRESS", configured, true},
		{"ransomware", "ADDRESS", configured, false},
		{"manager-broken", "ADDRESS", configured, false},
		{"quorum-lost", "ADDRESS", configured, false},
		{"quorum-lost", "MANAGERS", configured, true},
		{"all-managers-lost", "MANAGERS", configured, false},
	} {
		r, err := Fill(c.runbook, "root", c.cfg, q)
		require.NoError(t, err)
		if value := r.Filled[c.word]; (value != "") != c.filled {
			t.Errorf("%s: %s is %q", c.runbook, c.word, value)
		}
	}
}
