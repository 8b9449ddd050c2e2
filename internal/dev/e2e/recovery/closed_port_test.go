package recovery_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestClosedPortRefusesThePlan closes port 2377 in both directions. Nothing listens on the new host.
func TestClosedPortRefusesThePlan(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2})
	f.Renew("m1")
	f.SSHKeys()
	f.StartSSHD("m1", filepath.Dir(e2e.Exe))
	flags := fmt.Sprintf(" --manager m1=ssh://root@%s", f.Node("m1").Address)
	firewall := func(action string) {
		const rule = "iptables -w %s INPUT -p tcp -s %s --dport 2377 -j %s"
		f.Succeed("m1", fmt.Sprintf(rule, action, f.Node("m2").Address, "REJECT"))
		f.Succeed("m2", fmt.Sprintf(rule, action, f.Node("m1").Address, "DROP"))
	}
	firewall("-I")
	out, code := f.Shell("m2", "swarmdr recover plan 2>&1"+flags)
	for _, name := range []string{"m1", "m2"} {
		if code == 0 || !strings.Contains(out, fmt.Sprintf("port 2377/tcp of %s cannot be reached", f.Node(name).Address)) {
			t.Fatalf("exit code %d, and the plan says:\n%s", code, out)
		}
	}
	firewall("-D")
	out, code = f.Shell("m2", "swarmdr recover plan -o json"+flags)
	if code != 0 || strings.Contains(out, "cannot be reached") || strings.Contains(out, "not checked") {
		t.Fatalf("exit code %d, and the plan says:\n%s", code, out)
	}
	var p e2e.PlanJSON
	f.Decode(out, &p)
	f.Succeed("m2", "swarmdr recover run --confirm "+p.Token+flags)
}
