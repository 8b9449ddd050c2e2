package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
)

// writerTimeout limits the wait for the tasks of a move to stop, or to start again.
const writerTimeout = 10 * time.Minute

// Move makes the backups from which new hosts continue a running swarm without a loss.
type Move struct {
	swarm    *volume.Swarm
	progress func(string)
}

// OpenMove needs a manager with a quorum. progress is called concurrently.
func OpenMove(ctx context.Context, h *host.Host, progress func(string)) (Move, error) {
	s, err := volume.Open(ctx, h)
	return Move{s, progress}, err
}

// Prepare backs up while the services run. That shortens their downtime, and finds most faults before it begins.
// writers are the names of the services that will be stopped.
func (m Move) Prepare(ctx context.Context, writers []string) error {
	_, err := RunIn(ctx, m.swarm, Options{Progress: m.progress})
	needsStop := errors.Is(err, ErrTooLargeToPause) || errors.Is(err, node.ErrPauseTooLong)
	if err != nil && !needsStop {
		return err
	}
	return m.refuseWriters(ctx, writers)
}

// Stop holds the named services on all their nodes, and waits until their containers have exited. It can be repeated.
func (m Move) Stop(ctx context.Context, writers []string) error {
	if err := m.reread(ctx); err != nil {
		return err
	}
	for _, s := range m.swarm.Inventory.Services {
		if !slices.Contains(writers, s.Name) {
			continue
		}
		if err := m.hold(ctx, s); err != nil {
			return fmt.Errorf("stop service %s: %w", s.Name, err)
		}
	}
	if err := m.refuseWriters(ctx, writers); err != nil {
		return err
	}
	// Swarm lists a task as rejected before its container has exited, so only the nodes know.
	deadline := time.Now().Add(writerTimeout)
	return await.Until(ctx, time.Second, func() (bool, error) {
		err := findWriter(ctx, m.swarm, nil)
		if errors.Is(err, ErrStillWriting) && time.Now().Before(deadline) {
			return false, nil
		}
		return true, err
	})
}

func (m Move) hold(ctx context.Context, s *inventory.Service) error {
	if slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.Awaited }) {
		return errors.New("it is waiting for its data")
	}
	guard := s.NewGuard()
	for _, home := range guard.Present {
		home.Stopped = true
		guard.Missing = append(guard.Missing, home)
	}
	if _, held := s.Hold(); held { // the labels would start it again
		guard.Present = nil
	}
	editor := m.swarm.Editor
	return holds.Apply(ctx, editor, guard, func() error { return editor.EditService(ctx, s.ID, guard.Apply) })
}

// BackUp follows Stop. It fails unless all backups are complete and good, and no writer has started meanwhile. It
// returns the inventory with these backups.
func (m Move) BackUp(ctx context.Context) (*inventory.Inventory, error) {
	if _, err := RunIn(ctx, m.swarm, Options{Progress: m.progress}); err != nil {
		return nil, err
	}
	if err := m.refuseWriters(ctx, nil); err != nil {
		return nil, err
	}
	for _, s := range Writers(m.swarm.Inventory) {
		if _, held := s.Hold(); !held {
			return nil, fmt.Errorf("service %s was deployed or released meanwhile, and %w", s.Name, ErrStillWriting)
		}
	}
	return m.swarm.Inventory, nil
}

// Start reverses Stop, and can be repeated. stillHeld has an error for each service whose tasks do not run yet.
func (m Move) Start(ctx context.Context, writers []string) (stillHeld []error, err error) {
	editor := m.swarm.Editor
	for _, held := range m.swarm.Inventory.Model.Held() {
		for _, home := range held.Awaited {
			if !home.Stopped {
				continue
			}
			if err := holds.Allow(ctx, editor, home.NodeID, held.NodeLabel); err != nil {
				return nil, err
			}
		}
	}
	if err := m.swarm.Refresh(ctx); err != nil {
		return nil, err
	}
	for _, held := range m.swarm.Inventory.Model.Held() {
		if !slices.Contains(writers, held.Name) {
			continue
		}
		if len(held.Awaited) > 0 {
			stillHeld = append(stillHeld, fmt.Errorf("%w: service %s still waits for %s", recovery.ErrServicesDown, held.Name, held.Awaited[0]))
			continue
		}
		m.progress(held.Name + ": starting and releasing the service")
		err := recovery.Release(ctx, editor, held.ID, recovery.ReleaseOptions{Wait: writerTimeout})
		if errors.Is(err, recovery.ErrServicesDown) {
			stillHeld = append(stillHeld, err)
		} else if err != nil {
			return nil, err
		}
	}
	return stillHeld, nil
}

// reconnectTimeout is how long workers may need to find a manager that has restarted.
const reconnectTimeout = time.Minute

// AwaitNodes waits for the nodes of the named services after a start of dockerd. The next step reports those that stay down.
func (m Move) AwaitNodes(ctx context.Context, writers []string) error {
	deadline := time.Now().Add(reconnectTimeout)
	isDown := func(h workload.Home) bool {
		n, isMember := m.swarm.Node(h.NodeID)
		return isMember && !n.Ready
	}
	lacksNode := func(s *inventory.Service) bool {
		return slices.Contains(writers, s.Name) && slices.ContainsFunc(s.Homes, isDown)
	}
	return await.Until(ctx, time.Second, func() (bool, error) {
		err := m.swarm.Refresh(ctx)
		return !slices.ContainsFunc(m.swarm.Inventory.Services, lacksNode) || time.Now().After(deadline), err
	})
}

func (m Move) reread(ctx context.Context) error {
	if err := m.swarm.Refresh(ctx); err != nil {
		return err
	}
	return m.swarm.ReadBackups(ctx, time.Time{})
}

func (m Move) refuseWriters(ctx context.Context, except []string) error {
	if err := m.reread(ctx); err != nil {
		return err
	}
	return findWriter(ctx, m.swarm, except)
}
