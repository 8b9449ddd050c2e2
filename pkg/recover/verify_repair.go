package recover

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// verifyRepair checks that the managers which joined again participate, and that the swarm accepts a
// write. If this host's manager was broken, it also checks that its new directory is usable for a
// recovery.
func (v *verifier) verifyRepair(ctx context.Context) error {
	for _, b := range v.plan().Broken {
		d, err := v.joiner.daemonOf(b)
		if err != nil {
			return err
		}
		if err := v.joiner.awaitVoter(ctx, b.manager(), d); err != nil {
			return err
		}
		manager, _, err := v.view.servingManager(ctx)
		if err != nil {
			return err
		}
		if err := v.verifyDir(ctx, b, manager); err != nil {
			return err
		}
	}
	manager, s, err := v.view.servingManager(ctx)
	if err != nil {
		return err
	}
	if _, err := manager.WriteProof(ctx); err != nil {
		return fmt.Errorf("write a config: %w", err)
	}
	v.o.Progress(s.tally().String() + ", and a write is accepted")
	if err := manager.RemoveProofs(ctx); err != nil {
		return err
	}
	return v.verifyNodes(ctx)
}

func (v *verifier) verifyDir(ctx context.Context, b Broken, manager Survivor) error {
	if !b.Here {
		return nil
	}
	key, err := manager.UnlockKey(ctx)
	if err != nil {
		return err
	}
	why := error(nil)
	err = poll(ctx, v.o.Wait, "the new directory of "+b.Hostname+" passes verification", func() (bool, error) {
		why = verifyAs(v.plan().Evidence.Dir, key)
		return why == nil, nil
	})
	if err != nil {
		return fmt.Errorf("%w: %v", err, why)
	}
	return nil
}

// verifyAs checks that the log is intact and that the key file is locked if autolock is on. dockerd
// locks it about 2 s after the join.
func verifyAs(dir string, key unlock.Key) error {
	p, err := snapshot.VerifyLiveDir(dir, key)
	if err != nil {
		return err
	}
	if p.NodeKey.Locked() == key.IsZero() {
		return fmt.Errorf("the encryption of %s does not match the autolock setting", filepath.Join(dir, nodecert.KeyFile))
	}
	return nil
}
