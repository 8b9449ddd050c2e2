package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

func (w *worker) verify(ctx context.Context) error {
	if err := w.hold(ctx, repositoryLock, durable.LockShared); err != nil {
		return err
	}
	password, err := w.ownPassword()
	if err != nil {
		return err
	}
	w.result.Commands, w.result.Settings = map[string]string{}, volumes.EncryptSettings(w.ownSettings(), password)
	for service, commands := range w.Commands {
		w.result.Commands[service] = volumes.EncryptCommands(commands, password)
	}
	w.addProblems(w.inEachStore(ctx, func(r *repository) error {
		err := w.verifyRepository(ctx, r)
		if errors.Is(err, restic.ErrDamaged) {
			w.result.Damage = append(w.result.Damage, fmt.Sprintf("%s in %s: %v", r.Path, r.store.URL(), err))
			w.result.IndexDamaged = w.result.IndexDamaged || errors.Is(err, restic.ErrIndexDamaged)
			return volumes.MarkDamaged(ctx, r.store, r.Path, err)
		}
		if err == nil {
			w.result.Verified = append(w.result.Verified, r.location())
		}
		return err
	}))
	return nil
}

func (w *worker) verifyRepository(ctx context.Context, r *repository) error {
	if !r.exists {
		return r.checkConfig(ctx)
	}
	w.step("checking the repository in %s", r.store.URL())
	sampled := make(chan error)
	go func() { sampled <- w.readSample(ctx, r) }()
	return errors.Join(w.checkRepository(ctx, r), <-sampled)
}

// ownSettings returns the settings that a replacement for this host needs. It omits the stores of a manager,
// because the kit has them.
func (w *worker) ownSettings() volumes.NodeSettings {
	s := volumes.NodeSettings{BindPaths: w.Host.Config.Volumes.BindPaths, TaskBinds: w.Host.Config.Volumes.TaskBinds}
	if text, err := textfile.Read(w.Host.Options().ConfigPath()); err == nil && len(w.Host.Config.Recipients) == 0 {
		s.Stores, _ = document.ShareStores(text) // a recovery reports that they are missing
	}
	return s
}
