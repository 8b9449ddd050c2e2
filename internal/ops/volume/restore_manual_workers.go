package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// homeOfWorker returns the home of a service on the named worker, even if an interrupted run has moved it to the
// new host.
func homeOfWorker(s *inventory.Service, name string) (workload.Home, bool) {
	return find(homesOf(s), func(h workload.Home) bool {
		b := itemOf(s, h).Backup
		return h.Hostname == name || (b != nil && b.Hostname == name)
	})
}

// previewWorkers returns the steps that follow the replacement of the workers, and an error unless
// their backups can be decrypted and the token confirms them.
func (r *manualRestore) previewWorkers(ctx context.Context, s *inventory.Service) (steps []*Step, err error) {
	var actions []string
	for _, w := range r.Workers {
		home, found := homeOfWorker(s, w.Name)
		if !found {
			return nil, host.Usagef("service %s has no data on a node with the host name %q", s.Name, w.Name)
		}
		b, skipped, err := r.chooseBackup(s, home)
		if err != nil {
			return nil, fmt.Errorf("service %s: %w", s.Name, err)
		}
		if _, err := r.password(ctx, r.host, r.index, b); err != nil {
			return nil, err
		}
		steps, actions = append(steps, &Step{Service: s.Name, Hostname: w.Name, Backup: b, Skipped: skipped}), append(actions, w.Target, b.Name())
	}
	return steps, r.confirm(actions)
}

// replaceWorker replaces a lost worker with the host w, and is idempotent. It first holds all services with data on
// the old node: a service that is pinned by host name would start on the new host at once, with an empty volume.
func (r *manualRestore) replaceWorker(ctx context.Context, service string, w host.Manager) error {
	st, err := w.Client.Status(ctx)
	if err != nil {
		return err
	}
	home, _ := homeOfWorker(r.inventory.Service(service), w.Name)
	oldID := home.NodeID
	if old, isLeft := find(r.nodes, func(n workload.Node) bool { return n.Hostname == w.Name && n.ID != st.NodeID }); isLeft && oldID == st.NodeID {
		oldID = old.ID
	}
	if old, _ := r.node(oldID); oldID != st.NodeID && (old.Ready || old.Manager) {
		return errors.New("its node is ready or is a manager, so it is not a lost worker")
	}
	for _, s := range r.inventory.Services {
		if home, found := homeOn(s, oldID); found && oldID != st.NodeID && !s.Job && !isNeverHeld(s) {
			if _, err := r.hold(ctx, s, home, func(*workload.Service) {}); err != nil {
				return err
			}
		}
	}
	id := oldID
	if oldID != st.NodeID {
		manager, _ := r.editor.(recovery.Survivor)
		named := recovery.NamedDaemon{Name: w.Name, Host: w.Target, Daemon: engine.Daemon{Client: w.Client}}
		if id, err = (recovery.Membership{Manager: manager, Wait: r.Wait}).ReplaceWorker(ctx, oldID, named, r.Progress); err != nil {
			return err
		}
	}
	r.newWorkers = append(r.newWorkers, id)
	r.addLogin(id, w.Client)
	return r.refresh(ctx)
}

func (r *manualRestore) isOnNewWorker(h workload.Home) bool {
	return slices.Contains(r.newWorkers, h.NodeID)
}
