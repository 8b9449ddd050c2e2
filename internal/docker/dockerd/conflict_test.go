package dockerd

import (
	"strings"
	"testing"
)

func TestNFTablesConflict(t *testing.T) {
	const inFile, asFlag = `Set "firewall-backend": "iptables" in `, "Remove --firewall-backend from"
	for _, c := range []struct{ flags, config, fix string }{
		{"", `"firewall-backend": "iptables"`, ""},
		{"", `"firewall-backend": "nftables"`, inFile},
		{"--firewall-backend nftables", "", asFlag},
		{"--firewall-backend=nftables --iptables", "", asFlag},
		{"--firewall-backend=nftables", `"iptables": false`, ""},
		{"--iptables=false", `"firewall-backend": "nftables"`, ""},
		{"", `"firewall-backend": "nftables", "features": {"swarm-nftables": true}`, ""},
		{"", `"firewall-backend": "nftables", "features": {"cdi": true}`, inFile},
		{"--feature swarm-nftables --feature cdi", `"firewall-backend": "nftables"`, ""},
		{"--feature=swarm-nftables=false", `"firewall-backend": "nftables"`, inFile},
	} {
		err := settingsOf(t, c.flags, "{"+c.config+"}").checkConflicts(false)
		if (err == nil) != (c.fix == "") || (err != nil && !strings.Contains(err.Error(), c.fix)) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if got := findConflicts(nil, daemonJSON{FirewallBackend: "nftables"}); got != nil {
		t.Errorf("with an unknown command line: %v", got)
	}
}
