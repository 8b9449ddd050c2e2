package keys_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestKeyLost: the unlock key is lost, but one manager still runs unlocked. Its key unlocks a second
// manager, and recovers it after the first is gone. A swarm without autolock has no key to lose.
func TestKeyLost(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, loseKey)
}

func loseKey(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	f.Populate("m1")
	acked := f.Secrets("m1", "acked", 3)
	f.AwaitLogs()
	f.Kill("m3")
	f.Start("m3")
	then := f.UnlockKey()
	f.Check(os.Remove(f.Lab.UnlockKeyFile()))
	f.WantExit(4, "", "m3", "recover", "plan", "--dir", f.Node("m3").SwarmDir())

	nokey := filepath.Join(f.Dir, "wrong.key")
	f.Write(nokey, "SWMKEY-1-"+strings.Repeat("A", 43)+"\n")
	_, stderr, code := f.Try("m3", "recover", "plan", "--unlock-key-file", nokey)
	if code != 4 || !strings.Contains(stderr, "SHA256:") || !strings.Contains(stderr, "swarmdr runbook unlock-key-lost") {
		t.Errorf("with a wrong key: exit %d\n%s", code, stderr)
	}

	config := withoutKey(f, "m1") // as that runbook says
	sealed, found := filepath.Join(f.Dir, "found.age"), filepath.Join(f.Dir, "found.key")
	f.On("m1", "key", "escrow", "--config", config, "-r", f.Recipient, "--out", sealed)
	f.Write(found, f.On("m1", "key", "open", "-i", f.Identity(), sealed))
	if key, err := os.ReadFile(found); err != nil || strings.TrimSpace(string(key)) != then {
		t.Fatalf("another key, %v", err)
	}
	f.Renew("m1", "m2")
	f.Kill("m3")
	f.Start("m3")
	flags := append(f.ManagerFlags([]string{"m1", "m2"}), "--unlock-key-file", found)
	p := f.Plan("m3", flags)
	f.On("m3", append([]string{"recover", "run", "--confirm", p.Token}, flags...)...)
	f.WantManagers("m3", quorum.CodeKeyUnknown)
	f.WantSecrets("m3", acked)
}

// withoutKey is the configuration of a node without its key file.
func withoutKey(f *e2e.Fixture, name string) string {
	f.Helper()
	data, err := os.ReadFile(f.Node(name).ConfigFile())
	f.Check(err)
	var kept []string
	for _, line := range strings.Split(string(data), "\n") {
		if !strings.HasPrefix(line, "unlock_key_file:") {
			kept = append(kept, line)
		}
	}
	path := filepath.Join(f.Dir, name+".yaml")
	f.Write(path, strings.Join(kept, "\n"))
	return path
}
