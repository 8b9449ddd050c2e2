package recovery_test

import (
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRollback recovers a survivor and rolls back. The other managers then return, and the swarm
// continues unchanged. Finally the quorum is lost permanently, and a rollback is refused once a
// manager has joined.
func TestRollback(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, takeBack, "force-new-cluster", "rebuild")
}

func takeBack(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, acked := oneOfThree(t, c)

	flags := []string{"--method", c.Method, "--fenced", others[0], "--fenced", others[1]}
	token := f.Plan(survivor, flags).Token
	run := append([]string{"recover", "run", "--confirm", token}, flags...)
	back := []string{"recover", "rollback", "--confirm", token}
	f.WantPrinted(survivor, run, "swarmdr recover rollback --confirm "+token)
	forked := f.Secrets(survivor, "forked", 1)
	f.WantPrinted(survivor, back, "rolled back at ", "The recovered directory is kept as ")
	f.WantPrinted(survivor, back, "rolled back at ")
	f.WantNoPlainKey(survivor, c.Autolock)

	f.Start(others...)
	if c.Autolock {
		f.UnlockAll()
	}
	f.WantManagers(survivor)
	f.WantSecrets(survivor, acked)
	if n := f.Count(survivor, "forked-0"); n != 0 {
		t.Errorf("the secret %v of the recovery is there", forked)
	}

	f.Kill(survivor)
	f.Destroy(others...)
	f.Start(survivor)
	flags = f.RecoverFlags(c, others)
	p := f.Plan(survivor, flags)
	f.RunRecovery(survivor, p.Token, flags, others)
	f.WantExit(3, "cannot roll back", survivor, "recover", "rollback", "--confirm", p.Token)
	f.WantManagers(survivor)
	kept, err := filepath.Glob(f.Node(survivor).SwarmDir() + ".swarmdr-*")
	if err != nil || len(kept) != 2 {
		t.Errorf("beside the swarm directory: %v, %v", kept, err)
	}
}

// oneOfThree returns a swarm in which only the leader is running again, and the secrets that it
// acknowledged.
func oneOfThree(t *testing.T, c e2e.SwarmCase) (f *e2e.Fixture, survivor string, others, acked []string) {
	t.Helper()
	f, survivor, others, acked = establish(t, c.Lab(3, 0))
	f.AwaitLogs()
	f.Kill(append(others, survivor)...)
	f.Start(survivor)
	return f, survivor, others, acked
}
