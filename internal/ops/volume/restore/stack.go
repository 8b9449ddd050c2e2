package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Stack replaces the data of several services with that of one time. Its caller plans with the earlier specs, holds the services
// with their Guard, and plans again with the real swarm before it calls Place.
type Stack struct {
	manual *manualRestore
	// Steps and Kept are the result of Plan.
	Steps []*Step
	Kept  []KeptData
	// images is the result of PlanImages.
	images []*Step
}

// KeptData is a service whose data stays as it is.
type KeptData struct {
	Service string          `json:"service"`
	Data    []workload.Data `json:"data"`
	Reason  string          `json:"reason"`
}

// String returns a sentence.
func (k KeptData) String() string {
	return fmt.Sprintf("Service %s keeps what it now has in %s, because %s.", k.Service, listData(k.Data), k.Reason)
}

// NewStack reads the backups up to the option At, for the swarm that s has adopted.
func NewStack(ctx context.Context, s *volume.Swarm, o Options) (*Stack, error) {
	o.KeepOld = true
	r := newManualRestore(ctx, s, o)
	r.isStack = true
	if len(s.Host.StoreConfigs()) == 0 {
		return &Stack{manual: r}, nil
	}
	return &Stack{manual: r}, r.readOwnBackups(ctx)
}

// Plan chooses the steps for the services, and has the nodes check them. It changes nothing.
func (k *Stack) Plan(ctx context.Context, names []string) error {
	r := k.manual
	r.stopped = nil
	var services []*inventory.Service
	k.Kept = nil
	for _, spec := range r.Inventory.Model.Services() {
		if !slices.Contains(names, spec.Name) {
			continue
		}
		r.stopped = append(r.stopped, spec.ID)
		s := r.Inventory.Service(spec.Name)
		if s == nil || len(homesOf(s)) == 0 {
			continue
		}
		if k.onlyReads(s) {
			k.keepOthersData(s, names)
			continue
		}
		unwanted, hasWanted := withoutBackup(s)
		if len(unwanted) > 0 {
			k.Kept = append(k.Kept, KeptData{s.Name, unwanted, "that data is not backed up"})
		}
		if hasWanted {
			services = append(services, s)
		}
	}

	steps, err := k.chooseSteps(services)
	if err != nil || len(steps) == 0 {
		k.Steps = nil
		return err
	}
	r.prepared.prepare(ctx, steps)
	if err := errorOf(steps); err != nil {
		return err
	}
	k.Steps, err = r.withNested(ctx, steps, func() ([]*Step, error) { return k.chooseSteps(services) })
	for _, step := range k.Steps {
		step.Losses = slices.DeleteFunc(step.Losses, func(l Loss) bool { return slices.Contains(names, l.Service) })
		step.Holds = slices.DeleteFunc(step.Holds, func(u HeldUser) bool { return slices.Contains(names, u.Service) })
	}
	return err
}

// withoutBackup returns the data that the backups of a service leave out, and whether it has other data.
func withoutBackup(s *inventory.Service) (unwanted []workload.Data, hasWanted bool) {
	for _, it := range s.Items {
		wanted := s.Wanted(it)
		hasWanted = hasWanted || len(wanted) > 0
		for _, d := range it.Data {
			if !slices.Contains(wanted, d) && !slices.Contains(unwanted, d) {
				unwanted = append(unwanted, d)
			}
		}
	}
	return unwanted, hasWanted
}

// keepOthersData notes a service that only reads, unless the writers are among the names.
func (k *Stack) keepOthersData(s *inventory.Service, names []string) {
	outside := slices.DeleteFunc(k.writersFor(s), func(name string) bool { return slices.Contains(names, name) })
	if len(outside) > 0 {
		k.Kept = append(k.Kept, KeptData{s.Name, s.LocalData(), "it only reads the data of " + words.List(outside)})
	}
}

func (k *Stack) onlyReads(s *inventory.Service) bool {
	for _, home := range homesOf(s) {
		if slices.ContainsFunc(home.Data, func(d workload.Data) bool { return !k.manual.model().BelongsToOthers(s.Service, home.NodeID, d) }) {
			return false
		}
	}
	return true
}

func (k *Stack) writersFor(s *inventory.Service) (names []string) {
	model := k.manual.model()
	for _, home := range homesOf(s) {
		for _, at := range model.PlacesOf(s.Name, home.NodeID, home.Data...) {
			names = append(names, model.OtherWritersOf(s.Name, at)...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (k *Stack) chooseSteps(services []*inventory.Service) (all []*Step, failed error) {
	for _, s := range services {
		homes, err := k.manual.homesToRestore(s)
		var steps []*Step
		if err == nil {
			steps, err = k.manual.planSteps(s, homes)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("restore %s: %w", describeTarget(s), err))
		}
		all = append(all, steps...)
	}
	return all, failed
}

// Restores reports whether a service has a step.
func (k *Stack) Restores(service string) bool {
	return slices.ContainsFunc(k.Steps, func(step *Step) bool { return step.Service == service })
}

// Actions returns what a token confirms.
func (k *Stack) Actions() []string { return k.manual.actionsOf(k.Steps) }

// Nodes returns the IDs of the nodes that get data.
func (k *Stack) Nodes() (ids []string) {
	for _, step := range k.Steps {
		ids = append(ids, step.node.ID)
	}
	return ids
}

// Guard returns the hold that keeps a planned service off all nodes. today has the service before its spec changes. Without a
// step it stays on the nodes that it uses today, because they have its newest data.
func (k *Stack) Guard(spec workload.Service, today *inventory.Inventory) workload.Guard {
	r := k.manual
	s := r.Inventory.Service(spec.Name)
	if s == nil {
		return workload.DataService{Service: spec}.NewGuard()
	}
	homes := homesOf(s)
	if now := today.Service(s.Name); !k.Restores(s.Name) && now != nil && len(now.Homes) >= len(homes) {
		if !slices.ContainsFunc(now.Homes, func(h workload.Home) bool { return !r.model().MayRun(spec, h.NodeID) }) {
			homes = now.Homes
		}
	}

	guard := r.guardOf(s)
	guard.Present = nil
	for _, home := range homes {
		home.Stopped = !slices.ContainsFunc(k.Steps, func(step *Step) bool { return step.Service == s.Name && step.home.NodeID == home.NodeID })
		if !home.Stopped || len(r.model().TiedData(s.Name)) > 0 {
			guard.Missing = append(guard.Missing, home)
		}
	}
	return guard
}

// Download fetches the files, and loads the images of these services. It changes no service and no mount.
func (k *Stack) Download(ctx context.Context, services []string) error {
	images := slices.DeleteFunc(slices.Clone(k.images), func(image *Step) bool { return !slices.Contains(services, image.Service) })
	eachGroup(images, nodeOf, func(onNode []*Step) {
		for _, image := range onNode {
			image.err = k.manual.loadImage(ctx, image)
		}
	})
	if err := errorOf(images); err != nil {
		return err
	}
	return k.manual.fetchAll(ctx, pending(k.Steps))
}

var errOtherStep = errors.New("it waits for the data of another service")

// Place replaces the data. No service starts before all files are in place, and only a database that loads a dump starts before
// all dumps are loaded. noteOldData gets the paths of the replaced data before that.
func (k *Stack) Place(ctx context.Context, noteOldData func([]workload.OldData) error) error {
	e := k.manual.newExecution(k.manual.prepared)
	var noteErr error
	e.barrier = func() error {
		noteErr = noteOldData(oldDataOf(k.Steps))
		if noteErr != nil || errorOf(k.Steps) != nil {
			return errOtherStep
		}
		return nil
	}
	e.carryOut(ctx, k.Steps)
	k.manual.noteRestored(ctx, k.Steps)
	causes := slices.DeleteFunc(slices.Clone(k.Steps), func(step *Step) bool { return errors.Is(step.err, errOtherStep) })
	if err := errors.Join(errorOf(causes), noteErr); err != nil {
		return err
	}
	return errorOf(k.Steps)
}

func oldDataOf(steps []*Step) (all []workload.OldData) {
	for _, step := range steps {
		for _, path := range step.OldPaths {
			all = append(all, workload.OldData{Hostname: step.Hostname, Path: path})
		}
	}
	return all
}
