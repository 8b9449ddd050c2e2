package recovery_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecoverOverSSH rejoins the lost managers through a real sshd on each host, as docker's own tools
// would connect.
func TestRecoverOverSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.Populate("m3")
	f.Renew("m1", "m2")
	f.SSHKeys()
	var flags []string
	for _, name := range []string{"m1", "m2"} {
		f.StartSSHD(name)
		flags = append(flags, "--manager", fmt.Sprintf("%s=ssh://root@%s", name, f.Node(name).Address))
	}
	line := "swarmdr recover %s " + strings.Join(flags, " ")
	var p e2e.PlanJSON
	out, code := f.Shell("m3", fmt.Sprintf(line, "plan -o json"))
	if code != 0 {
		t.Fatal("no plan")
	}
	f.Decode(out, &p)
	f.Succeed("m3", fmt.Sprintf(line, "run --confirm "+p.Token))
	f.WantManagers("m3")
	f.WantKey("m3", true)
}

// TestRebuiltHostOverSSH: a changed host key is reported in one line, which includes the fix.
func TestRebuiltHostOverSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2, Autolock: true})
	f.SSHKeys()
	stop, address := f.StartSSHD("m1"), f.Node("m1").Address.String()
	f.Shell("m2", "ssh root@"+address+" true && rm host_key host_key.pub && ssh-keygen -q -t ed25519 -N '' -f host_key")
	stop()
	f.Renew("m1")
	f.StartSSHD("m1")
	f.Kill("m2")
	f.Start("m2")
	plan := "swarmdr recover plan --manager m1=ssh://root@" + address + " 2>&1"
	out, _ := f.Shell("m2", plan)
	_, remedy, found := strings.Cut(out, address+" has a new ssh host key; if you rebuilt it, run: ")
	if !found || strings.Contains(out, "@@@") {
		t.Fatalf("the plan says:\n%s", out)
	}
	remedy, _, _ = strings.Cut(remedy, "\n")
	if out, code := f.Shell("m2", remedy+" && "+plan); code != 0 || !strings.Contains(out, "--confirm") {
		t.Errorf("after %s:\n%s", remedy, out)
	}
}
