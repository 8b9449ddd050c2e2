package keys

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Unlock sends this host's unlock key, or the one from a kit, to all managers at once, and waits for them until the timeout.
// If some managers stay locked, it returns both the outcomes and an error. If one of them was replaced, it unlocks none, and
// returns replacement.ErrReplaced.
func Unlock(ctx context.Context, h *host.Host, kit host.KitOptions, managers Managers, timeout time.Duration) ([]keyring.Outcome, error) {
	key, err := keyToUnlock(ctx, h, kit)
	if err != nil {
		return nil, err
	}
	all, err := managers.connect(h)
	defer host.CloseManagers(all)
	if err != nil {
		return nil, err
	}
	if managers.Lab == "" {
		awaitSnap(ctx, h, all[0].Client, timeout)
		if err := standing.Check(ctx, h.WithUnlockKey(key), standing.Timeout).Verdict.Err(); err != nil {
			return nil, err
		}
	}
	if err := refuseReplacedElsewhere(ctx, h, all); err != nil {
		return nil, err
	}
	keepInMemory(ctx, h, key)
	var targets []keyring.Target
	for _, m := range all {
		targets = append(targets, keyring.Target{Name: m.Name, Host: m.Client.Host(), Engine: m.Client})
	}
	outcomes := keyring.UnlockAll(ctx, targets, key, timeout)
	return outcomes, stillLocked(outcomes)
}

// ErrKeyLost means that this host has kept the unlock key only in memory.
var ErrKeyLost = errors.New("this manager has not had the unlock key since its reboot")

func keyToUnlock(ctx context.Context, h *host.Host, kit host.KitOptions) (unlock.Key, error) {
	if kit.File != "" {
		dir, err := h.SwarmDir(ctx)
		if err != nil {
			return unlock.Key{}, err
		}
		return h.KeyFromKit(ctx, kit, dir)
	}
	key, err := h.UnlockKey(ctx)
	switch {
	case err != nil, !key.IsZero():
		return key, err
	case config.IsInMemory(h.UnlockKeyFile()):
		return key, ErrKeyLost
	}
	return key, fmt.Errorf("no unlock key was given: %w", unlock.ErrLocked)
}

// keepInMemory comes before the unlock, because the agent and a recovery need the key even if no quorum follows.
func keepInMemory(ctx context.Context, h *host.Host, key unlock.Key) {
	if !config.IsInMemory(h.Config.UnlockKeyFile) {
		return
	}
	dir, err := h.SwarmDir(ctx)
	if err == nil && !keyring.Current(ctx, h.WithUnlockKey(key), dir).IsZero() {
		err = h.KeepInMemory(key)
	}
	if err != nil {
		h.Noticef("warning: %v", err)
	}
}

// refuseReplacedElsewhere runs the check of a local unlock on each other host whose manager is locked.
func refuseReplacedElsewhere(ctx context.Context, h *host.Host, all []host.Manager) error {
	verdicts := make([]*replacement.Verdict, len(all))
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, m := range all {
		if !m.Client.IsLocal() {
			wg.Go(func() { verdicts[i], errs[i] = askVerdict(ctx, m.Client) })
		}
	}
	wg.Wait()
	for i, m := range all {
		if err := verdicts[i].Err(); err != nil {
			return fmt.Errorf("unlock %s: %w", m.Target, err)
		}
		if errs[i] != nil {
			h.Noticef("warning: cannot check whether the host at %s was replaced: %v", m.Target, errs[i])
		}
	}
	return nil
}

func askVerdict(ctx context.Context, c *engine.Client) (*replacement.Verdict, error) {
	quick, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	if status, _ := c.Status(quick); status.State != engine.StateLocked { // the unlock reports an error
		return nil, nil
	}
	if !strings.HasPrefix(c.Host(), "ssh://") {
		return nil, errors.New("that needs an ssh:// address")
	}
	var answer struct {
		Standing standing.Result `json:"standing"`
		Error    string          `json:"error"`
	}
	ctx, cancel = context.WithTimeout(ctx, standing.QueryTimeout)
	defer cancel()
	err := engine.RemoteSwarmdr(ctx, c.Host(), nil, &answer, "agent", "query", standing.Topic)
	if answer.Error != "" {
		err = errors.New(answer.Error)
	}
	return answer.Standing.Verdict, err
}

// awaitSnap waits for the socket of a snap that has just been started. Unlike docker.service, its
// unit is active before dockerd listens.
func awaitSnap(ctx context.Context, h *host.Host, c *engine.Client, timeout time.Duration) {
	if s := h.EngineSettings(ctx); !s.Snap() || s.Unit.Down() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = c.WaitAPI(ctx) // the unlock reports a dockerd that does not answer
}

// stillLocked returns the most serious error of the outcomes, or nil if all managers are
// unlocked.
func stillLocked(outcomes []keyring.Outcome) error {
	var failed []error
	for _, out := range outcomes {
		if out.Err != nil {
			failed = append(failed, out.Err)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	worst := failed[0]
	for _, kind := range []error{keyring.ErrNoAnswer, engine.ErrUnlockHangs, engine.ErrUnlockRefused, context.Canceled} {
		for _, err := range failed {
			if errors.Is(err, kind) {
				worst = err
			}
		}
	}
	return fmt.Errorf("could not unlock %d of %s: %w", len(failed), words.Count(len(outcomes), "manager", "managers"), worst)
}
