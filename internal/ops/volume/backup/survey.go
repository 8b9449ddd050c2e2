package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// A node without known data may have no agent, so it gets less time for its survey.
const (
	surveyTimeout      = 5 * time.Minute
	otherSurveyTimeout = mounts.Timeout + 10*time.Second
)

// survey is what a node really has.
type survey struct {
	node.Result
	asked bool
	err   error
}

func (v *survey) find(d workload.Data) node.Found {
	f, found := find.First(v.Found, func(f node.Found) bool { return f.Data == d })
	if !found {
		f = node.Found{Data: d, Failure: node.Failure{Error: "the node has not reported it"}}
	}
	return f
}

// surveyNodes asks every node for the data that the services could have there, and which patterns match
// files in it. The result is by node ID.
func (r *backupRun) surveyNodes(ctx context.Context, services []*inventory.Service, patterns ...string) map[string]*survey {
	services = slices.DeleteFunc(slices.Clone(services), func(s *inventory.Service) bool { return s.Policy == nil })
	var g errgroup.Group
	g.SetLimit(volume.MaxNodes)
	surveys := map[string]*survey{}
	for _, n := range r.Nodes {
		request := node.Request{Op: node.Survey, ExcludeFiles: patterns}
		timeout := otherSurveyTimeout
		v := &survey{}
		for _, s := range services {
			if !r.Inventory.MaySupply(s, n) {
				continue
			}
			data, _ := r.Inventory.Model.DataOn(s.Name, n.ID)
			if it := volume.ItemOf(s, workload.Home{NodeID: n.ID}); it != nil {
				data = append(data, it.Data...)
				timeout = surveyTimeout
			}
			for _, d := range s.Policy.Choose(data) {
				isUsedElsewhere := len(s.Homes) > 0 && volume.ItemOf(s, workload.Home{NodeID: n.ID}) == nil
				if isUsedElsewhere && r.Inventory.BelongsToShare(s, d) {
					continue
				}
				if !slices.ContainsFunc(request.Mounts, func(m node.Mount) bool { return m.Data == d }) {
					request.Mounts = append(request.Mounts, sourceMount(r.Inventory.Model, s.Service, d))
				}
			}
		}
		isSelf := n.ID == r.Self.NodeID && len(services) > 0 // a copy of the swarm may have only this node
		if len(request.Mounts) > 0 || r.savesImages() || isSelf {
			request.Images = r.Inventory.ImagesToFind(n.ID)
			v.asked = true
		}
		surveys[n.ID] = v
		if !n.Ready {
			v.err = volume.ErrNodeDown
		} else if v.asked {
			g.Go(func() error {
				ctx, cancel := context.WithTimeoutCause(ctx, timeout, errors.New("the node has not listed its data in time"))
				defer cancel()
				v.Result, v.err = r.Call(ctx, n, request, func(string) {})
				return nil
			})
		}
	}
	_ = g.Wait() // each survey has its own error
	return surveys
}

// addFound adds to the inventory what the nodes have of a service, although no task uses it. Many nodes may
// have the same path, so a path counts only where the service has been, or if nothing else is known.
func (r *backupRun) addFound(s *inventory.Service, surveys map[string]*survey) {
	add := func(counts func(n workload.Node, f node.Found, isSlot, allowed bool) bool) {
		for _, n := range r.Nodes {
			if !r.Inventory.MaySupply(s, n) { // it may have reported the data for another service, or unasked
				continue
			}
			patterns, allowed := r.Inventory.Model.DataOn(s.Name, n.ID)
			for _, pattern := range s.Policy.Choose(patterns) {
				for _, f := range surveys[n.ID].Found {
					isUnseen := errors.Is(f.Err(), node.ErrAbsent) || errors.Is(f.Err(), mounts.ErrBlocked)
					if !pattern.Matches(f.Data) || isUnseen || errors.Is(r.refusal(s, f), node.ErrNotMounted) {
						continue
					}
					if counts(n, f, pattern != f.Data, allowed) {
						r.Inventory.Add(s, n, f.Data)
					}
				}
			}
		}
	}
	if s.IsIncluded() {
		add(func(_ workload.Node, f node.Found, _, _ bool) bool {
			isRefused := errors.Is(f.Err(), node.ErrNotAllowed) || errors.Is(f.Err(), node.ErrLinkNotAllowed)
			return (!f.Empty && f.Path != "") || isRefused
		})
		return
	}
	isUnknown := len(s.Items) == 0
	add(func(n workload.Node, f node.Found, isSlot, _ bool) bool {
		if f.Err() != nil {
			return false
		}
		isVolumeOrSlot := f.Kind == workload.Volume || isSlot
		return isVolumeOrSlot && (isUnknown || (!f.Empty && !r.isInUse(n.ID, f.Data)))
	})
	if len(s.Items) == 0 {
		add(func(_ workload.Node, f node.Found, _, allowed bool) bool { return allowed && !f.Empty })
	}
	if len(s.Homes) == 0 {
		add(func(n workload.Node, f node.Found, _, _ bool) bool {
			return volume.ItemOf(s, workload.Home{NodeID: n.ID}) != nil || (f.Err() == nil && r.Inventory.BelongsToShare(s, f.Data))
		})
	}
}

func (r *backupRun) isInUse(nodeID string, d workload.Data) bool {
	return slices.ContainsFunc(r.Inventory.Services, func(s *inventory.Service) bool {
		it := volume.ItemOf(s, workload.Home{NodeID: nodeID})
		return it != nil && slices.Contains(it.InUse, d)
	})
}

var errNoData = errors.New("the service has no task, and no node has its data")

// notFound explains why a service has no item.
func (r *backupRun) notFound(surveys map[string]*survey) error {
	var unasked []string
	for _, n := range r.Nodes {
		isBlocked := func(f node.Found) bool { return errors.Is(f.Err(), mounts.ErrBlocked) }
		if surveys[n.ID].err != nil || slices.ContainsFunc(surveys[n.ID].Found, isBlocked) {
			unasked = append(unasked, n.Name())
		}
	}
	if len(unasked) == 0 {
		return errNoData
	}
	return fmt.Errorf("the service has no task, and its data was not found, but %s could not be asked", words.List(unasked))
}

// noteUnseen records what the containers have where the spec does not show it.
func (j *job) noteUnseen(v *survey, x *inventory.Inventory) {
	unsupported := j.service.Unsupported()
	for _, m := range unsupported {
		j.warnf("The volume at %s is not backed up, because it is remote or belongs to a single task.", m.Target)
	}
	for _, task := range j.tasks(v) {
		for _, target := range task.Anonymous {
			outer, isHidden := j.mountAbove(target)
			switch {
			case slices.ContainsFunc(unsupported, func(m workload.Mount) bool { return path.Clean(m.Target) == target }):
			case isHidden && j.dumped[outer] != volumes.WholeMount:
				j.omit(outer, fmt.Errorf("the image's VOLUME %s hides a part of it, so those files are in an anonymous volume that each new task loses. Mount a named volume there", target))
			default:
				j.warnf("The files in %s are not backed up, because the image's VOLUME puts them into an anonymous volume.", target)
			}
		}
		for _, d := range task.InContainer {
			if !x.ExcludesContainerData(j.Service, d) {
				j.warnf("The database in %s is not backed up, because it is in the container, outside any volume. See `swarmdr status`.", d.Dir)
			}
		}
		for _, target := range task.Stale {
			if d, ok := j.mountAbove(target); ok && path.Clean(j.service.MountOf(d).Target) == target {
				j.omit(d, errors.New("the task sees another directory than the host has there now. Check where its data is before you restart the service"))
			}
		}
	}
}

// mountAbove returns the data of the job that is mounted nearest above a path in the container.
func (j *job) mountAbove(target string) (above workload.Data, found bool) {
	longest := ""
	for _, d := range j.service.Policy.Choose(j.item.InUse) {
		for _, m := range j.service.MountsOf(d) {
			if dir := path.Clean(m.Target); volumes.IsWithin(target, dir) && len(dir) > len(longest) {
				above = d
				longest = dir
			}
		}
	}
	return above, longest != ""
}

func (j *job) tasks(v *survey) []node.Task {
	return slices.DeleteFunc(slices.Clone(v.Tasks), func(t node.Task) bool { return t.ServiceID != j.service.ID })
}
