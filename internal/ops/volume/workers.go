package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// previewWorkers returns the steps that follow the replacement of the workers, and an error unless
// their backups can be decrypted and the token confirms them.
func (r *restorer) previewWorkers(ctx context.Context, s *volumes.Service) (steps []*Step, err error) {
	var actions []string
	for _, w := range r.Workers {
		home, found := find(homesOf(s), func(h workload.Home) bool { return h.Hostname == w.Name })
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

// replaceWorkers joins the new hosts, and removes the nodes that they replace. It can be repeated.
func (r *restorer) replaceWorkers(ctx context.Context) (failed error) {
	for _, w := range r.Workers {
		if err := r.replaceWorker(ctx, w); err != nil {
			failed = errors.Join(failed, fmt.Errorf("replace worker %s: %w", w.Name, err))
		}
	}
	return failed
}

func (r *restorer) replaceWorker(ctx context.Context, w host.Manager) error {
	st, err := w.Client.Status(ctx)
	if err != nil {
		return err
	}
	_, isMember := r.node(st.NodeID)
	old := slices.DeleteFunc(slices.Clone(r.nodes), func(n workload.Node) bool { return n.Hostname != w.Name || n.ID == st.NodeID })
	waitsFor := func(s *volumes.Service) bool {
		return slices.ContainsFunc(homesOf(s), func(h workload.Home) bool { return h.Hostname == w.Name })
	}
	switch {
	case !isMember && st.NodeID != "":
		return errors.New("the new host is in another swarm")
	case !isMember && len(old) == 0 && !slices.ContainsFunc(r.inventory.Services, waitsFor):
		return host.Usagef("the swarm has no node with that host name")
	case len(old) > 1:
		return errors.New("several nodes have that host name: remove those that are obsolete")
	case len(old) == 1 && (old[0].Ready || old[0].Manager):
		return errors.New("its node is ready or is a manager, so it is not a lost worker")
	}
	// A service that is pinned by host name would start on the new host at once, with an empty volume.
	for _, s := range r.inventory.Services {
		for _, home := range homesOf(s) {
			if len(old) == 1 && home.NodeID == old[0].ID && !s.Job {
				if _, err := r.hold(ctx, s, home, func(*workload.Service) {}); err != nil {
					return err
				}
			}
		}
	}
	id, err := r.join(ctx, w, isMember)
	if err != nil {
		return err
	}
	r.replacements[w.Name] = id
	r.addLogin(id, w.Client)
	if len(old) == 1 {
		if err := r.takeOver(ctx, old[0], id); err != nil {
			return err
		}
	}
	return r.refresh(ctx)
}

// join returns the node ID of a host once it is a ready member.
func (r *restorer) join(ctx context.Context, w host.Manager, isMember bool) (id string, err error) {
	if !isMember {
		r.Progress("joining " + w.Name + " as a worker")
		tokens, err := r.manager.JoinTokens(ctx)
		if err == nil {
			err = w.Client.Join(ctx, engine.JoinOptions{Remotes: []string{cmp.Or(r.self.Remotes[r.self.NodeID], r.self.NodeAddr)}, Token: tokens.Worker})
		}
		if err != nil && !errors.Is(err, engine.ErrJoinPending) {
			return "", err
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, r.Wait, errors.New("the new host has not become ready"))
	defer cancel()
	err = await.Until(ctx, 200*time.Millisecond, func() (bool, error) {
		st, err := w.Client.Status(ctx)
		if err == nil {
			id, err = st.NodeID, r.refresh(ctx)
		}
		n, _ := r.node(id)
		return n.Ready, err
	})
	return id, err
}

// takeOver gives a new node the labels and the node.id constraints of an old one, and removes that.
func (r *restorer) takeOver(ctx context.Context, old workload.Node, id string) error {
	err := r.editor.EditNodeLabels(ctx, id, func(labels map[string]string) {
		for key, value := range old.Labels {
			if !strings.HasPrefix(key, workload.DataLabelPrefix) {
				labels[key] = value
			}
		}
	})
	if err != nil {
		return err
	}
	w, err := r.editor.Workloads(ctx)
	for _, s := range w.Services {
		if err == nil && s.NamesNode(old.ID) && !s.Job { // an update would run a job again
			err = r.editor.EditService(ctx, s.ID, func(s *workload.Service) { s.ReplaceNodeID(old.ID, id) })
		}
	}
	if err != nil {
		return err
	}
	r.Progress("removing the old node of " + old.Hostname)
	return r.manager.RemoveNode(ctx, old.ID, true)
}
