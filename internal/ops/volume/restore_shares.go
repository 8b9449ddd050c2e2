package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// findShared returns the data of a step that is on a share. That depends on its destination, and not on its backup.
func (v *restoreView) findShared(step *Step, more []workload.Data) []workload.Data {
	return slices.DeleteFunc(slices.Concat(step.home.Data, step.parts(), more), func(d workload.Data) bool {
		return v.isTrial || !v.inventory.Model.IsShared(step.Service, d)
	})
}

// standsFor reports whether the step restores all data of another home, because that data is on shares.
func (s *Step) standsFor(home workload.Home) bool {
	return !slices.ContainsFunc(home.Data, func(d workload.Data) bool { return !slices.Contains(s.home.Data, d) || !slices.Contains(s.shared, d) })
}

func (s *Step) hasShares() bool { return len(s.shared) > 0 }

// sharedWrites returns the part of writes that other nodes see.
func (s *Step) sharedWrites() []workload.Data {
	return slices.DeleteFunc(s.writes(), func(d workload.Data) bool { return !slices.Contains(s.shared, d) })
}

// sharedSource returns the copy of shared data that the options choose.
func (v *restoreView) sharedSource(step *Step, d workload.Data) *fill {
	b := step.Backup
	if b.Covers(d) && (v.From != "" || len(b.Suspect) > 0) {
		return &fill{backup: b}
	}
	if newest := step.service.NewestShared(d); v.Suspect && newest != nil && newest.Dump == "" && !newest.HasGood(d) {
		return &fill{backup: newest}
	}
	c := v.inventory.SharedCopy(step.service, b, d)
	if c.Data == d {
		return &fill{backup: c.Backup}
	}
	names := map[workload.Data]workload.Data{c.Data: d}
	return &fill{backup: c.Backup.Renamed(names), names: names}
}

// checkMounted fails if a node lacks the share of one of the mounts, which another node fills. It returns those with files.
func (v *restoreView) checkMounted(ctx context.Context, n workload.Node, mounts []node.Mount) (present []workload.Data, err error) {
	_, shared := splitMounts(mounts, func(m node.Mount) bool { return m.Shared })
	if len(shared) == 0 {
		return nil, nil
	}
	for i := range shared {
		shared[i].Uncovered = true
		shared[i].Measurement = volumes.Measurement{} // so that the node measures nothing
	}
	// With KeepOld, the node does not object to an interrupted restore.
	result, err := v.call(ctx, n, node.Request{Op: node.Check, Mounts: shared, KeepOld: true}, func(string) {})
	return result.Present, err
}

// attributeCacheTime is how long an NFS client may show an outdated directory. See acdirmax in nfs(5).
const attributeCacheTime = 65 * time.Second

// checkVisible fails unless a node sees the files that another step has restored on a share. It may have mounted another one.
func (e *execution) checkVisible(ctx context.Context, n workload.Node, mounts []node.Mount) error {
	deadline := time.Now().Add(min(attributeCacheTime, e.Wait))
	return await.Until(ctx, time.Second, func() (bool, error) {
		present, err := e.checkMounted(ctx, n, mounts)
		unseen, found := find(mounts, func(m node.Mount) bool {
			hasFiles := m.Shared && m.Files > m.Changed && m.Dumped == "" && !e.isLoadedInto(m.Data)
			return hasFiles && !slices.Contains(present, m.Data)
		})
		if err == nil && found && time.Now().After(deadline) {
			err = fmt.Errorf("%s does not see the restored files in %s, so it may have mounted another share there", n.Name(), unseen.Data)
		}
		return !found, err
	})
}

// isLoadedInto reports whether shared data may stay empty until a dump is loaded.
func (e *execution) isLoadedInto(d workload.Data) bool {
	return slices.ContainsFunc(e.steps, func(s *Step) bool { return s.isDump() && s.places(s.shared...).Overlap(s.places(d)) })
}

// remoteUsers returns the homes on other nodes that use what a step writes to a share.
func (p *preparation) remoteUsers(step *Step) (all []sharer) {
	for _, s := range p.inventory.Services {
		for _, home := range s.Homes {
			if home.NodeID != step.node.ID && len(step.disturbs(s, home)) > 0 {
				all = append(all, sharer{service: s, home: home})
			}
		}
	}
	return all
}

// checkRemoteUsers fails unless the restore can stop the tasks on other nodes, and can see that they have stopped.
func (p *preparation) checkRemoteUsers(ctx context.Context, step *Step) error {
	for _, written := range step.places(step.sharedWrites()...) {
		for _, u := range step.model.UsersOf(written) {
			s := cmp.Or(p.inventory.Service(u.Service), &inventory.Service{})
			isRemoteVolume := s.MountOf(u.Data).Source == "" // no hold covers it
			if u.Runs && isRemoteVolume && len(step.disturbsMount(u.Place, u.Writes)) > 0 {
				return fmt.Errorf("service %s still uses %s, as %s: scale it to 0 first", u.Service, written.Data, u.Data)
			}
		}
	}
	for _, user := range p.remoteUsers(step) {
		use := fmt.Sprintf("%s on %s", listData(step.disturbs(user.service, user.home)), user.home.Hostname)
		switch n, _ := p.node(user.home.NodeID); {
		case !n.Ready && user.home.Awaited:
		case !n.Ready:
			step.Warnings = append(step.Warnings, fmt.Sprintf("Service %s has used %s, which is down. Make sure that this host no longer writes to the share.", user.service.Name, use))
		case !p.mayHold(step, user.service):
			return fmt.Errorf("service %s still uses %s: stop it first", user.service.Name, use)
		default:
			if _, err := p.call(ctx, n, node.Request{Op: node.Inspect}, func(string) {}); err != nil {
				return fmt.Errorf("service %s uses %s, and that node must confirm that its tasks have stopped: %w", user.service.Name, use, err)
			}
		}
	}
	return nil
}

// awaitRemoteUsers asks the nodes, because Swarm shows a task as rejected while its container is still running.
func (e *execution) awaitRemoteUsers(ctx context.Context, step *Step) error {
	now, err := e.editor.Workloads(ctx)
	if err != nil {
		return err
	}
	for _, s := range e.inventory.Services {
		homes := slices.DeleteFunc(slices.Clone(s.Homes), func(h workload.Home) bool { return len(step.disturbs(s, workload.Home{Data: h.Data})) == 0 })
		for _, n := range now.Nodes {
			isHome := slices.ContainsFunc(homes, func(h workload.Home) bool { return h.NodeID == n.ID })
			hasMovedThere := len(homes) > 0 && len(homes) == len(s.Homes) && slices.ContainsFunc(now.Tasks, func(t workload.Task) bool {
				return t.ServiceID == s.ID && t.NodeID == n.ID && t.Created.After(e.refreshed)
			})
			if !n.Ready || n.ID == step.node.ID || (!isHome && !hasMovedThere) {
				continue
			}
			request := node.Request{Op: node.AwaitExit, ServiceID: s.ID, Timeout: e.Wait}
			if _, err := e.call(ctx, n, request, stepsOf(e.Progress, s.Name, n.Name())); err != nil {
				return fmt.Errorf("stop service %s on %s: %w", s.Name, n.Name(), err)
			}
		}
	}
	return nil
}
