package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
)

// imageStep returns the step that loads the backup of a service's image on a node.
func (v *restoreView) imageStep(s workload.Service, n workload.Node, b *volumes.Backup) *Step {
	return &Step{
		Service: s.Name, Hostname: n.Name(), Backup: b, node: n, report: stepsOf(v.Progress, s.Name, n.Name()),
		service: &inventory.Service{DataService: workload.DataService{Service: s}},
	}
}

// recoveredImageStep returns the step that loads the image backup which the plan has chosen by name. If the
// replacement host has another platform, it gets the backup for its own platform.
func (r *recoveryRun) recoveredImageStep(ctx context.Context, s workload.Service, n workload.Node, name string) *Step {
	step := r.imageStep(s, n, r.index.Find(ctx, name))
	if step.Backup == nil {
		step.err = fmt.Errorf("%w with the name %s", ErrNoBackup, name)
		return step
	}
	if r.inventory.ChooseImage([]*volumes.Backup{step.Backup}, s.Image, n.Platform.Name()) == nil {
		step.Backup = r.inventory.ImageToLoad(s, n)
	}
	if step.Backup == nil {
		step.err = fmt.Errorf("%w for the platform %s", ErrNoBackup, n.Platform.Name())
	}
	return step
}

// imageSteps returns a step for each ready node on which a service may run, if its image has a backup for that platform.
func (r *manualRestore) imageSteps(name string) (steps []*Step) {
	s, _ := find(r.inventory.Model.Services(), func(s workload.Service) bool { return s.Name == name || s.ID == name })
	for _, n := range r.nodes {
		b := r.inventory.ImageToLoad(s, n)
		if r.isForeign() {
			b = r.inventory.ChooseImage(r.foreignImages, s.Image, n.Platform.Name())
		}
		if b != nil && n.Ready && r.inventory.Model.MayRun(s, n.ID) {
			steps = append(steps, r.imageStep(s, n, b))
		}
	}
	return steps
}

// imageLoads coordinates concurrent calls of loadImages.
type imageLoads struct {
	// loaded has the images that some node lacked, and slots has a channel for each key of enter.
	loaded, slots sync.Map
}

// enter waits until fewer than limit callers have that key.
func (l *imageLoads) enter(key string, limit int) (leave func()) {
	found, _ := l.slots.LoadOrStore(key, make(chan struct{}, limit))
	slots := found.(chan struct{})
	slots <- struct{}{}
	return func() { <-slots }
}

// loadImage downloads an image only once for all services of a node.
func (r *restorer) loadImage(ctx context.Context, step *Step) error {
	tag, _, _ := strings.Cut(step.service.Image, "@")
	defer r.images.enter(step.node.ID+" "+tag, 1)()
	defer r.images.enter(step.node.ID, maxPerNode)()
	f := &fill{backup: step.Backup, request: node.Request{Image: step.service.Image, Fingerprint: step.Backup.CheckedFingerprint()}}
	if err := r.setSource(ctx, step, f); err != nil {
		return err
	}
	result, err := r.ask(ctx, step, f, node.LoadImage)
	if step.Done = err == nil && !result.Untouched; step.Done {
		r.images.loaded.Store(step.service.Image, true)
	}
	return err
}

// loadImages loads the image of each step. It records an error in the step, or marks the step as done if its node
// lacked the image.
func (r *restorer) loadImages(ctx context.Context, steps []*Step) {
	eachGroup(pending(steps), nodeOf, func(onNode []*Step) {
		for _, step := range onNode {
			step.err = r.loadImage(ctx, step)
		}
	})
	// The restart policy may allow no task after those that have failed for lack of the image.
	for _, need := range r.inventory.Model.Needs() {
		own := slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return s.Service != need.Name })
		_, isNew := r.images.loaded.Load(need.Image)
		if !isNew || len(own) == 0 {
			continue
		}
		if need.Running == 0 && need.Has(workload.NotRunning) && !need.Has(workload.IsHeld) {
			fail(own, r.editor.EditService(ctx, need.ID, func(s *workload.Service) { s.Restarts++ }))
		}
	}
}

// restoreImage is the restore of a service without data.
func (r *manualRestore) restoreImage(ctx context.Context, steps []*Step) ([]*Step, error) {
	if err := data.RestoreUpdateSettings(ctx, r.editor, r.inventory.Model.Services()); err != nil {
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
	isExcluded := errors.Is(refusal, ErrNoBackup) && !s.Requested()
	if wantsData || needsData || (!isExcluded && !errors.Is(refusal, node.ErrHasData)) {
		return nil
	}
	images := slices.DeleteFunc(r.imageSteps(s.Name), func(image *Step) bool {
		home, isHome := homeOn(s, image.node.ID)
		isChecked := slices.ContainsFunc(planned, func(step *Step) bool { return step.node.ID == home.NodeID || step.standsFor(home) })
		return !isHome || (!isChecked && !isExcluded)
	})
	r.loadImages(ctx, images)
	for _, image := range images {
		image.Warnings = append(image.Warnings, "Only the image was restored, and the data of the service was left as it is.")
	}
	return slices.DeleteFunc(images, func(image *Step) bool { return !image.Done && image.err == nil })
}

// imageCautions returns the sentences about the image that a service starts on the data of b. fingerprint is set if
// the node has an image with that name.
func imageCautions(inv *inventory.Inventory, s workload.Service, b *volumes.Backup, fingerprint string) (all []string) {
	if volumes.IsPinned(s.Image) && b.Method == workload.Save {
		return []string{fmt.Sprintf("It names a digest. If its registry does not supply that, the run starts the service on the restored image, as %s.", restoredName(s.Image))}
	}
	if stored := inv.ImageBackup(s, inv.PlatformOf(b)); stored != nil && fingerprint == "" {
		fingerprint = stored.Image.Fingerprint
	}
	if text := b.ImageCaution(s.Image, fingerprint); text != "" {
		all = append(all, text)
	}
	return all
}
