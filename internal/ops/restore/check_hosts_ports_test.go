package restore

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
)

func TestOnlyACertainlyClosedPortRefuses(t *testing.T) {
	const allow = "`ufw allow 2377/tcp`"
	const addPort = "`firewall-cmd --add-port=2377/tcp && firewall-cmd --permanent --add-port=2377/tcp`"
	useFirewalld := func(to *peer) { to.login.Firewall = engine.Firewalld }
	for _, c := range []struct {
		name, port       string
		outcome          probe.Outcome
		change           func(to *peer)
		refusal, warning string
	}{
		{name: "open", port: "2377/tcp", outcome: probe.Open},
		{name: "dropped", port: "2377/tcp", outcome: probe.Dropped, refusal: allow},
		{name: "nothing listens", port: "2377/tcp", outcome: probe.Rejected},
		{"rejected", "2377/tcp", probe.Rejected, func(to *peer) { to.Ports = []string{"2377/tcp"} }, allow, ""},
		{"behind NAT", "2377/tcp", probe.Dropped, func(to *peer) { to.IsOwn = false }, "", allow},
		{"fenced", "2377/tcp", probe.Dropped, func(to *peer) { to.isFenced = true }, "", allow},
		{"denied by a rule", "2377/tcp", probe.Dropped, func(to *peer) { to.login.Firewall = engine.UFWWithDenials }, "`ufw prepend allow 2377/tcp`", ""},
		{"firewalld", "2377/tcp", probe.Dropped, useFirewalld, addPort, ""},
		{"unknown firewall", "2377/tcp", probe.Dropped, func(to *peer) { to.login.Firewall = "" }, addPort, ""},
		{"overlay with firewalld", "4789/udp", probe.Dropped, useFirewalld, "", "--permanent --add-rich-rule='rule family=ipv4 source address=10.0.0.2 port port=4789 protocol=udp accept'`"},
		{name: "unknown error", port: "2377/tcp", outcome: probe.Unknown, warning: allow},
		{name: "overlay", port: "4789/udp", outcome: probe.Dropped, warning: "`ufw allow from 10.0.0.2 to any port 4789 proto udp`"},
	} {
		e := probe.Endpoint{Host: "10.0.0.1"}
		e.Port, e.Network, _ = strings.Cut(c.port, "/")
		to := &peer{hostCheck: &hostCheck{login: engine.RemoteHost{Firewall: engine.UFW}}, Listening: probe.Listening{IsOwn: true}, raftPort: probe.Port}
		from := &peer{hostCheck: &hostCheck{}, Listening: probe.Listening{Host: "10.0.0.2"}, outcomes: map[probe.Endpoint]probe.Outcome{e: c.outcome}}
		if c.change != nil {
			c.change(to)
		}
		portCheck{peers: []*peer{to, from}}.judge(to, e)
		fits := func(got []string, want string) bool {
			return (got == nil) == (want == "") && strings.Contains(strings.Join(got, ""), want)
		}
		if !fits(to.refusals, c.refusal) || !fits(to.warnings, c.warning) {
			t.Errorf("%s: refusals %q, warnings %q", c.name, to.refusals, to.warnings)
		}
	}
}
