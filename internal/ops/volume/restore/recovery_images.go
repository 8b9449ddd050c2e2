package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ recovery.ImageSwitcher = (*Recovery)(nil)

// recoveredImageStep returns the step that loads the image backup which the plan has chosen by name. If the
// replacement host has another platform, it gets the backup for its own platform.
func (r *recoveryRun) recoveredImageStep(ctx context.Context, s workload.Service, n workload.Node, name string) *Step {
	step := r.imageStep(s, n, r.Index.Find(ctx, name))
	if step.Backup == nil {
		step.err = fmt.Errorf("%w with the name %s", volume.ErrNoBackup, name)
		return step
	}
	if r.Inventory.ChooseImage([]*volumes.Backup{step.Backup}, s.Image, n.Platform.Name()) == nil {
		step.Backup = r.Inventory.ImageToLoad(s, n)
	}
	if step.Backup == nil {
		step.err = fmt.Errorf("%w for the platform %s", volume.ErrNoBackup, n.Platform.Name())
	}
	return step
}

func (r *recoveryRun) recoveredImageSteps(ctx context.Context, chosen []recovery.DataBackup, nodeIDs map[string]string) (steps []*Step) {
	for _, b := range chosen {
		s, exists := find.First(r.Inventory.Model.Services(), func(s workload.Service) bool { return s.Name == b.Service && s.Image == b.Image })
		if n, isMember := r.Node(nodeIDs[b.NodeID]); exists && isMember {
			steps = append(steps, r.recoveredImageStep(ctx, s, n, b.Name))
		}
	}
	return steps
}

func imageProblems(steps []*Step) (problems []recovery.Problem) {
	for _, step := range steps {
		if step.err != nil {
			problems = append(problems, recovery.Problem{Service: step.Service, Node: step.Hostname, Reason: fmt.Sprintf("Its image was not loaded on %s: %v.", step.Hostname, step.err)})
		}
	}
	return problems
}

// pinnedImage returns the plan's backup of an image that a service names by a digest.
func pinnedImage(p *recovery.Plan, service string) (recovery.DataBackup, bool) {
	return find.First(p.Services.Images, func(b recovery.DataBackup) bool { return b.Service == service && volumes.IsPinned(b.Image) })
}

// SwitchImage implements recovery.ImageSwitcher.
func (r *Recovery) SwitchImage(ctx context.Context, p *recovery.Plan, service string) (bool, error) {
	b, found := pinnedImage(p, service)
	if !found {
		return false, nil
	}
	s, err := volume.Open(ctx, r.Host)
	if err != nil {
		return false, err
	}
	if err := s.ReadBackups(ctx, r.Point(&p.Evidence)); err != nil {
		return false, err
	}
	run := newRecoveryRun(ctx, s, r.Options)
	if lacks, err := run.lacksImage(ctx, b); !lacks {
		return false, err
	}
	return true, run.switchImage(ctx, b)
}

// lacksImage asks the nodes on which a service gets no container whether they have its image.
func (r *recoveryRun) lacksImage(ctx context.Context, b recovery.DataBackup) (lacks bool, failed error) {
	unprepared := r.Inventory.Model.UnpreparedOn(b.Service)
	request := node.Request{Op: node.Survey, Images: map[string]string{b.Service: b.Image}}
	for _, n := range r.Nodes {
		if !n.Ready || !slices.Contains(unprepared, n.ID) {
			continue
		}
		result, err := r.Call(ctx, n, request, func(string) {})
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("look for the image on %s: %w", n.Name(), err))
		} else if len(result.Images) == 0 {
			return true, nil
		}
	}
	return false, failed
}

// switchImage loads an image as its restoredName wherever the service may run, and updates the service.
func (r *recoveryRun) switchImage(ctx context.Context, b recovery.DataBackup) error {
	model := r.Inventory.Model
	s, exists := find.First(model.Services(), func(s workload.Service) bool { return s.Name == b.Service && s.Image == b.Image })
	if !exists {
		return nil
	}
	name := restoredName(b.Image)
	var steps []*Step
	for _, n := range r.Nodes {
		if n.Ready && model.MayRun(s, n.ID) {
			step := r.recoveredImageStep(ctx, s, n, b.Name)
			step.service.Image = name
			steps = append(steps, step)
		}
	}
	r.loadImages(ctx, steps)
	isLoaded := slices.ContainsFunc(steps, func(s *Step) bool { return s.err == nil })
	// The update replaces the running tasks too, so their nodes must not lack the image.
	if err := errorOf(steps); !isLoaded || (err != nil && model.HasRunningTask(s.Name)) {
		return err
	}
	r.Progress(fmt.Sprintf("service %s cannot pull its image, so it starts on the restored one, %s. Deploy it again when its registry is back", s.Name, name))
	return r.Editor.EditService(ctx, s.ID, func(s *workload.Service) {
		if s.Image == b.Image {
			s.SwitchImage(name)
		}
	})
}

// switchImagesForDumps cannot wait for a registry in the swarm, because a dump is loaded into a running task.
func (r *recoveryRun) switchImagesForDumps(ctx context.Context, p *recovery.Plan, steps []*Step) {
	for _, own := range groupBy(pending(steps), serviceOf) {
		b, found := pinnedImage(p, own[0].Service)
		if !found || !slices.ContainsFunc(own, (*Step).isDump) {
			continue
		}
		client, err := r.Host.Engine()
		if err == nil && client.CheckImage(ctx, b.Image, "") != nil {
			err = r.switchImage(ctx, b)
		}
		if err != nil { // the node may be able to pull it, with the credentials of the service
			r.Progress(fmt.Sprintf("warning: service %s cannot start on its restored image: %v", b.Service, err))
		}
	}
}
