package e2e

import (
	"context"
	"path/filepath"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRollback recovers a survivor and rolls back. The other managers then return, and the swarm
// continues unchanged. Finally the quorum is lost permanently, and a rollback is refused once a
// manager has joined.
func TestRollback(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, takeBack, "force-new-cluster", "rebuild")
}

func takeBack(t *testing.T, c swarmCase) {
	f, survivor, others, acked := oneOfThree(t, c)

	flags := []string{"--method", c.method, "--fenced", others[0], "--fenced", others[1]}
	token := f.plan(survivor, flags).Token
	run := append([]string{"recover", "run", "--confirm", token}, flags...)
	back := []string{"recover", "rollback", "--confirm", token}
	f.wantPrinted(survivor, run, "swarmdr recover rollback --confirm "+token)
	forked := f.secrets(survivor, "forked", 1)
	f.wantPrinted(survivor, back, "rolled back at ", "The recovered directory is kept as ")
	f.wantPrinted(survivor, back, "rolled back at ")
	f.wantNoPlainKey(survivor, c.autolock)

	f.start(others...)
	if c.autolock {
		f.unlockAll()
	}
	f.wantManagers(survivor)
	f.wantSecrets(survivor, acked)
	if n := f.count(survivor, "forked-0"); n != 0 {
		t.Errorf("the secret %v of the recovery is there", forked)
	}

	f.kill(survivor)
	f.destroy(others...)
	f.start(survivor)
	flags = f.recoverFlags(c, others)
	p := f.plan(survivor, flags)
	f.runRecovery(survivor, p.Token, flags, others)
	f.wantExit(3, "cannot roll back", survivor, "recover", "rollback", "--confirm", p.Token)
	f.wantManagers(survivor)
	kept, err := filepath.Glob(f.node(survivor).SwarmDir() + ".swarmdr-*")
	if err != nil || len(kept) != 2 {
		t.Errorf("beside the swarm directory: %v, %v", kept, err)
	}
}

// oneOfThree returns a swarm in which only the leader is running again, and the secrets that it
// acknowledged.
func oneOfThree(t *testing.T, c swarmCase) (f *fixture, survivor string, others, acked []string) {
	t.Helper()
	f, survivor, others, acked = establish(t, c.lab(3, 0))
	f.awaitLogs()
	f.kill(append(others, survivor)...)
	f.start(survivor)
	return f, survivor, others, acked
}

// unlockAll unlocks all managers at once: the first waits for a second.
func (f *fixture) unlockAll() {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), waitTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, name := range f.others("") {
		wg.Go(func() {
			if err := f.sendKey(ctx, name, f.unlockKey()); err != nil {
				f.Errorf("unlock %s: %v", name, err)
			}
		})
	}
	wg.Wait()
}
