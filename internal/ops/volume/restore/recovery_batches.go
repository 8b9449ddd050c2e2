package restore

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// batch has the steps of services that start together, because they use the same data. It does not depend on another batch.
type batch struct {
	images, data []*Step
	// files and bytes describe the download, and nodeIDs are the nodes on which it takes a turn.
	files, bytes int64
	nodeIDs      []string
	// isLast means that it begins after all others.
	isLast bool
}

func (b *batch) steps() []*Step { return slices.Concat(b.images, b.data) }

// carryOutBatches is loadImages and carryOut for prepared steps. A service starts as soon as its own batch is done.
func (r *recoveryRun) carryOutBatches(ctx context.Context, p *recovery.Plan, prepared *preparation, images, data []*Step) {
	r.lastSteps = pending(data)
	all := r.formBatches(images, data)
	progress := newBatchProgress(all, r.Progress)
	runInTurn(all, func(b *batch) {
		progress.begin(b)
		r.loadImages(ctx, b.images)
		r.noteHealthChecks(ctx, b)
		r.switchImagesForDumps(ctx, p, b.data)
		r.newExecution(prepared).carryOut(ctx, b.data)
		progress.end(b)
	})
}

// runInTurn begins a batch when it is among the first maxPerNode unfinished ones on each of its nodes.
func runInTurn(all []*batch, run func(*batch)) {
	unfinished := slices.Clone(all)
	hasBegun := map[*batch]bool{}
	ended := make(chan *batch)
	for len(unfinished) > 0 {
		ahead := map[string]int{}
		for i, b := range unfinished {
			isDue := !hasBegun[b] && (!b.isLast || i == 0)
			for _, id := range b.nodeIDs {
				isDue = isDue && ahead[id] < maxPerNode
				ahead[id]++
			}
			if isDue {
				hasBegun[b] = true
				go func() {
					run(b)
					ended <- b
				}()
			}
		}
		i := slices.Index(unfinished, <-ended)
		unfinished = slices.Delete(unfinished, i, i+1)
	}
}

// formBatches returns the smallest batch first.
func (r *recoveryRun) formBatches(images, data []*Step) (all []*batch) {
	const last = "" // no service has this name
	sets := r.linkServices(data)
	for _, step := range pending(data) {
		if r.mayNeedOtherServices(step, images) {
			sets.join(last, step.Service)
		}
	}
	for _, steps := range groupBy(slices.Concat(images, data), func(s *Step) string { return sets.find(s.Service) }) {
		b := &batch{isLast: sets.find(steps[0].Service) == sets.find(last)}
		for _, step := range steps {
			if slices.Contains(images, step) {
				b.images = append(b.images, step)
			} else {
				b.data = append(b.data, step)
			}
		}
		b.measure()
		all = append(all, b)
	}
	slices.SortStableFunc(all, func(a, b *batch) int { return cmp.Compare(a.rank(), b.rank()) })
	return all
}

// measure gives a batch its turn only where its data is, because its image may go to each node of the swarm.
func (b *batch) measure() {
	for _, step := range pending(b.steps()) {
		source := step.source()
		b.bytes += source.Bytes
		for _, p := range source.Parts {
			if p.HasFiles() {
				b.files += p.Files
			}
		}
	}
	steps := b.data
	if len(steps) == 0 {
		steps = b.images
	}
	for _, onNode := range groupBy(steps, nodeOf) {
		b.nodeIDs = append(b.nodeIDs, nodeOf(onNode[0]))
	}
}

func (b *batch) rank() int64 {
	if b.isLast {
		return math.MaxInt64
	}
	return b.bytes
}

// mayNeedOtherServices reports whether the task that loads a dump may need a registry in the swarm, or its networks.
func (r *recoveryRun) mayNeedOtherServices(step *Step, images []*Step) bool {
	s := step.service
	hasImage := r.Inventory.Model.Policy().NamesOutsideRegistry(s.Image) || slices.ContainsFunc(pending(images), func(image *Step) bool {
		return image.Service == step.Service && image.node.ID == step.node.ID
	})
	return step.isDump() && (!hasImage || (s.Policy != nil && s.Policy.Connected))
}

// linkServices joins the services whose data overlaps, also through a service without a step.
func (r *recoveryRun) linkServices(steps []*Step) serviceSets {
	sets := serviceSets{}
	dependents := r.findDependents(pending(steps))
	used := make([]workload.Places, len(steps))
	for i, step := range steps {
		used[i] = step.allPlaces()
		for k, other := range steps[:i] {
			if used[i].Overlap(used[k]) {
				sets.join(step.Service, other.Service)
			}
		}
		for _, s := range dependents {
			if used[i].Overlap(s.places(step)) {
				sets.join(step.Service, s.service.Name)
			}
		}
	}
	return sets
}

// allPlaces returns what the service uses and what its backup has. It includes the paths to which the node's links lead.
func (s *Step) allPlaces() workload.Places {
	all := slices.Concat(s.home.Data, s.dataWhere(isOnShare))
	if s.Backup != nil {
		all = append(all, s.parts()...)
	}
	for _, path := range s.paths {
		if path != "" {
			all = append(all, workload.Data{Kind: workload.Bind, Source: path})
		}
	}
	return s.places(all...)
}

// serviceSets are disjoint sets of names. Each name leads to another one of its set, apart from the one that stands for the set.
type serviceSets map[string]string

func (sets serviceSets) find(name string) string {
	if next, found := sets[name]; found {
		return sets.find(next)
	}
	return name
}

func (sets serviceSets) join(a, b string) {
	if a, b = sets.find(a), sets.find(b); a != b {
		sets[b] = a
	}
}

// noteHealthChecks completes the check of the steps whose image was missing then.
func (r *recoveryRun) noteHealthChecks(ctx context.Context, b *batch) {
	for _, step := range pending(b.data) {
		if len(b.images) == 0 || !step.needsSlowStart(volumes.FoundImage{ID: "any", HasHealthCheck: true}) {
			continue
		}
		request := node.Request{Op: node.Survey, Images: map[string]string{step.service.ID: step.service.Image}}
		result, err := r.Call(ctx, step.node, request, func(string) {})
		if len(result.Images) > 0 {
			step.startsSlowly = step.needsSlowStart(result.Images[0])
		} else if err != nil {
			step.startsSlowly = true // it only costs a restart
		}
	}
}
