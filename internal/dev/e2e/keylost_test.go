package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestKeyLost: the unlock key is lost, but one manager still runs unlocked. Its key unlocks a second
// manager, and recovers it after the first is gone. A swarm without autolock has no key to lose.
func TestKeyLost(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockOnly, loseKey)
}

func loseKey(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	f.populate("m1")
	acked := f.secrets("m1", "acked", 3)
	f.awaitLogs()
	f.kill("m3")
	f.start("m3")
	then := f.unlockKey()
	f.check(os.Remove(f.lab.UnlockKeyFile()))
	f.wantExit(4, "", "m3", "recover", "plan", "--dir", f.node("m3").SwarmDir())

	nokey := filepath.Join(f.dir, "wrong.key")
	f.write(nokey, "SWMKEY-1-"+strings.Repeat("A", 43)+"\n")
	_, stderr, code := f.try("m3", "recover", "plan", "--unlock-key-file", nokey)
	if code != 4 || !strings.Contains(stderr, "SHA256:") || !strings.Contains(stderr, "swarmdr runbook unlock-key-lost") {
		t.Errorf("with a wrong key: exit %d\n%s", code, stderr)
	}

	config := f.withoutKey("m1") // as that runbook says
	sealed, found := filepath.Join(f.dir, "found.age"), filepath.Join(f.dir, "found.key")
	f.on("m1", "key", "escrow", "--config", config, "-r", f.recipient, "--out", sealed)
	f.write(found, f.on("m1", "key", "open", "-i", f.identity(), sealed))
	if key, err := os.ReadFile(found); err != nil || strings.TrimSpace(string(key)) != then {
		t.Fatalf("another key, %v", err)
	}
	f.renew("m1", "m2")
	f.kill("m3")
	f.start("m3")
	flags := append(f.managerFlags([]string{"m1", "m2"}), "--unlock-key-file", found)
	p := f.plan("m3", flags)
	f.on("m3", append([]string{"recover", "run", "--confirm", p.Token}, flags...)...)
	f.wantManagers("m3", quorum.CodeKeyUnknown)
	f.wantSecrets("m3", acked)
}

// withoutKey is the configuration of a node without its key file.
func (f *fixture) withoutKey(name string) string {
	f.Helper()
	data, err := os.ReadFile(f.node(name).ConfigFile())
	f.check(err)
	var kept []string
	for _, line := range strings.Split(string(data), "\n") {
		if !strings.HasPrefix(line, "unlock_key_file:") {
			kept = append(kept, line)
		}
	}
	path := filepath.Join(f.dir, name+".yaml")
	f.write(path, strings.Join(kept, "\n"))
	return path
}
