package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
)

// imageSteps returns a step for each ready node on which a service may run, if its image has a backup for that platform.
func (r *manualRestore) imageSteps(name string) (steps []*Step) {
	s, _ := find.First(r.Inventory.Model.Services(), func(s workload.Service) bool { return s.Name == name || s.ID == name })
	for _, n := range r.Nodes {
		b := r.Inventory.ImageToLoad(s, n)
		if r.isForeign() {
			b = r.Inventory.ChooseImage(r.foreignImages, s.Image, n.Platform.Name())
		}
		if b != nil && n.Ready && r.Inventory.Model.MayRun(s, n.ID) {
			steps = append(steps, r.imageStep(s, n, b))
		}
	}
	return steps
}

// restoreImage is the restore of a service without data.
func (r *manualRestore) restoreImage(ctx context.Context, steps []*Step) ([]*Step, error) {
	if err := holds.RestoreUpdateSettings(ctx, r.Editor, r.Inventory.Model.Services()); err != nil {
		return nil, err
	}
	r.loadImages(ctx, steps)
	if err := errorOf(steps); err != nil || slices.ContainsFunc(steps, func(s *Step) bool { return s.Done }) {
		return steps, err
	}
	return nil, errors.New("the service has no data, and each node on which it may run has its image")
}

// restorePrunedImage loads the image of a service whose data needs no restore. It takes the results of a plan that has
// failed, and returns the steps of the nodes that lacked the image. A node without the data does not get the
// image, because Swarm could then start the service there.
func (r *manualRestore) restorePrunedImage(ctx context.Context, s *inventory.Service, planned []*Step, refusal error) []*Step {
	wantsData := r.KeepOld || r.Suspect || r.From != "" || !r.At.IsZero() || len(r.Mounts) > 0 || r.isForeign()
	needsData := slices.ContainsFunc(planned, func(step *Step) bool { return !step.isIntact || step.home.Awaited })
	isExcluded := errors.Is(refusal, volume.ErrNoBackup) && !s.Requested()
	if wantsData || needsData || (!isExcluded && !errors.Is(refusal, node.ErrHasData)) {
		return nil
	}
	images := slices.DeleteFunc(r.imageSteps(s.Name), func(image *Step) bool {
		home, isHome := homeOn(s, image.node.ID)
		isChecked := slices.ContainsFunc(planned, func(step *Step) bool { return step.node.ID == home.NodeID || r.standsFor(step, home) })
		return !isHome || (!isChecked && !isExcluded)
	})
	r.loadImages(ctx, images)
	for _, image := range images {
		image.Warnings = append(image.Warnings, "Only the image was restored, and the data of the service was left as it is.")
	}
	return slices.DeleteFunc(images, func(image *Step) bool { return !image.Done && image.err == nil })
}
