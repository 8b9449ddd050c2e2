package dockerd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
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
	if got := findConflicts(t.Context(), nil, daemonJSON{FirewallBackend: "nftables"}); got != nil {
		t.Errorf("with an unknown command line: %v", got)
	}
}

// A small program stands in for dockerd, because no package of Docker Engine 29.10 is at hand.
func TestNFTablesByVersion(t *testing.T) {
	tier.Need(t, tier.Quick)
	dir := t.TempDir()
	require.WriteFile(t, dir+"/main.go", `package main; import "os"; func main() { os.Stdout.WriteString(os.Getenv("TEST_VERSION")) }`)
	program := filepath.Join(dir, "dockerd")
	build := exec.Command("go", "build", "-o", program, dir+"/main.go")
	build.Stderr = os.Stderr
	require.NoError(t, build.Run())

	for version, refuses := range map[string]bool{"29.9.3": true, "29.10.0": false, "30.0.1+dfsg1": false, "dev": true} {
		t.Setenv("TEST_VERSION", "Docker version "+version+", build 1")
		if got := findConflicts(t.Context(), []string{program}, daemonJSON{FirewallBackend: "nftables"}); (got != nil) != refuses {
			t.Errorf("%s: got the conflicts %v", version, got)
		}
	}
}
