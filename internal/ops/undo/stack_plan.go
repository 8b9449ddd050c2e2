package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrStackBlocked means that a plan is refused, because a service could not be stopped or started.
var ErrStackBlocked = errors.New("nothing was changed")

// readState prefers this manager's own log for a time, because the newest snapshot may lack an update before that time.
func (r *stackRun) readState(ctx context.Context) (*raftlog.State, error) {
	o := UndeleteOptions{Source: r.Source, Opened: r.Opened}
	if r.Source.Name == snapshot.Latest {
		own := o
		own.Source.Name = ""
		if state, _, err := readState(ctx, r.swarm.Host, own); err == nil {
			return state, nil
		}
	}
	state, origin, err := readState(ctx, r.swarm.Host, o)
	if err == nil && !origin.endsAt.IsZero() && origin.endsAt.Before(r.Source.At.Time) {
		return nil, fmt.Errorf("%w: the specs at %s are unknown, because this manager's log does not reach that time. To go back to the newest snapshot, give --at %s",
			ErrStackBlocked, r.At, workload.FormatAt(origin.endsAt))
	}
	return state, err
}

// readEarlier prefers a stack to a service of the same name.
func (r *stackRun) readEarlier(ctx context.Context) error {
	h := r.swarm.Host
	state, err := r.readState(ctx)
	if err != nil {
		return err
	}
	all, err := workload.Decode(state.OfKind(raftlog.KindService), state.OfKind(raftlog.KindNode), state.OfKind(raftlog.KindTask))
	if err != nil {
		return err
	}
	living, err := targetOf(h)
	if err != nil {
		return err
	}
	r.objects = recovery.UndeleteOptions{State: state, Living: living, Select: recovery.Selection{Stacks: []string{r.Stack}}, Revert: map[string]recovery.Reversion{}}

	r.earlier = all
	services := workload.New(all).Services()
	r.earlier.Services = slices.DeleteFunc(slices.Clone(services), func(s workload.Service) bool { return s.Labels[workload.StackLabel] != r.Stack })
	if len(r.earlier.Services) == 0 {
		r.earlier.Services = slices.DeleteFunc(slices.Clone(services), func(s workload.Service) bool { return s.Name != r.Stack })
		r.objects.Select = recovery.Selection{Services: []string{r.Stack}}
	}
	if len(r.earlier.Services) == 0 {
		return r.unknownStack(services)
	}

	for _, s := range r.earlier.Services {
		if s.Job || s.Finished {
			r.objects.Revert[s.Name] = recovery.Reversion{Omit: "it runs to completion, and would run again"}
		} else {
			r.names = append(r.names, s.Name)
		}
	}
	return nil
}

func (r *stackRun) unknownStack(services []workload.Service) error {
	var known []string
	for _, s := range services {
		known = append(known, s.Labels[workload.StackLabel], s.Name)
	}
	known = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(known))), func(name string) bool { return name == "" })
	return host.UnknownServiceError{Err: host.Usagef("the swarm had no stack and no service %q at %s", r.Stack, r.At), Name: r.Stack, Known: known}
}

// present returns the zero value for a service that was removed.
func (r *stackRun) present(name string) workload.Service {
	s, _ := find.First(r.today.Services, func(s workload.Service) bool { return s.Name == name })
	return s
}

func (r *stackRun) then(name string) workload.Service {
	s, _ := find.First(r.earlier.Services, func(s workload.Service) bool { return s.Name == name })
	return s
}

func (r *stackRun) isHeldByNote(s workload.Service) bool {
	hold, _ := s.Hold()
	return hold.StackToken != "" && hold.StackToken == r.note.Token
}

// isStopped reports whether the last run still holds a service.
func (r *stackRun) isStopped() bool { return slices.ContainsFunc(r.today.Services, r.isHeldByNote) }

// isPlaced reports whether this call must not replace anything, because the services may have written since.
func (r *stackRun) isPlaced() bool { return r.result.Resumes && r.note.Placed }

// plan changes nothing. It judges the swarm as it will be with the earlier specs.
func (r *stackRun) plan(ctx context.Context) (err error) {
	if r.today, err = r.swarm.Editor.Workloads(ctx); err != nil {
		return err
	}
	r.note = r.today.Policy.Runs.StackRecovery(r.Stack)
	isUnderWay := !r.note.Finished && (r.note.Placed || r.isStopped())
	r.result.Resumes = r.note.At == r.At && (isUnderWay || r.note.Token == r.Restore.Token)
	var toRevert []string
	for _, name := range r.names {
		isDone := r.isPlaced() || (r.result.Resumes && r.isHeldByNote(r.present(name)))
		r.objects.Revert[name] = recovery.Reversion{IsDone: isDone}
		if !isDone {
			toRevert = append(toRevert, name)
		}
	}
	r.swarm.Adopt(r.today.WithEarlier(r.earlier, toRevert))
	if r.data, err = volumerestore.NewStack(ctx, r.swarm, r.Restore); err != nil {
		return err
	}
	if r.isPlaced() {
		r.result.Token = r.note.Token
		r.result.WasPlaced = true
		return nil
	}

	if err := r.data.Plan(ctx, r.names); err != nil {
		return err
	}
	r.result.Steps = r.data.Steps
	r.result.Kept = append(r.data.Kept, r.dataSince()...)
	if err := r.planObjects(ctx, toRevert); err != nil {
		return err
	}
	if err := r.checkStops(); err != nil {
		return err
	}
	if err := r.checkTasks(); err != nil {
		return err
	}
	r.chooseToken()
	r.addGuards()
	return nil
}

// earlierModel is today's swarm with the services and the tasks that the stack had.
func (r *stackRun) earlierModel() *workload.Model {
	return workload.New(r.today.WithEarlier(r.earlier, r.names))
}

func (r *stackRun) dataSince() (all []volumerestore.KeptData) {
	today, earlier := workload.New(r.today), r.earlierModel()
	for _, name := range r.names {
		for _, home := range today.DataSince(earlier, name) {
			all = append(all, volumerestore.KeptData{Service: name, Data: home.Data, Reason: "it did not use that on " + home.Hostname + " at that time"})
		}
	}
	return all
}

// checkTasks refuses a plan after which a task would use the data of another version.
func (r *stackRun) checkTasks() error {
	if len(r.data.Steps) == 0 {
		return nil
	}
	for _, then := range r.earlier.Services {
		now := r.present(then.Name)
		if r.objects.Revert[then.Name].Omit != "" && r.today.StillRuns(now) {
			return fmt.Errorf("%w: service %s runs to completion, and could change the restored data, because it has not ended. Wait for it, or run %s",
				ErrStackBlocked, then.Name, remedy.Cmd("docker service rm", then.Name))
		}
		if r.data.Restores(then.Name) && r.swarm.Inventory.Model.HasDataBySlot(then.Name) && now.Replicas > then.Replicas {
			return fmt.Errorf("%w: service %s had fewer replicas, and Swarm might keep slots whose data is not restored. First run %s",
				ErrStackBlocked, then.Name, remedy.Cmd("docker service scale", then.Name+"=0"))
		}
	}
	return nil
}

func isChanged(o recovery.UndeleteItem) bool {
	return o.Fate == recovery.FateCreate || o.Fate == recovery.FateRevert
}

func (r *stackRun) planObjects(ctx context.Context, toRevert []string) error {
	renamed, warnings := r.data.PlanImages(ctx, toRevert)
	r.result.Warnings = warnings
	for name, image := range renamed {
		r.objects.Revert[name] = recovery.Reversion{Image: image}
	}
	plan, err := recovery.NewUndelete(ctx, r.objects)
	if err != nil {
		return err
	}
	if err := plan.Refused(); err != nil {
		return err
	}
	r.objectsToken = plan.Token
	r.result.Objects = plan.Objects

	for _, o := range plan.Objects {
		isStopped := isChanged(o) || o.Fate == recovery.FateReverted || r.data.Restores(o.Name)
		if o.Kind != raftlog.KindService || !slices.Contains(r.names, o.Name) || !isStopped {
			continue
		}
		r.result.Stops = append(r.result.Stops, o.Name)
		change := ImageChange{Service: o.Name, From: r.present(o.Name).Image, To: r.then(o.Name).Image, IsRenamed: renamed[o.Name] != ""}
		if change.IsRenamed {
			change.From = change.To
			change.To = renamed[o.Name]
		}
		if isChanged(o) && change.From != "" && change.From != change.To {
			r.result.Images = append(r.result.Images, change)
		}
	}
	for _, s := range workload.New(r.today).Services() {
		if len(r.objects.Select.Stacks) > 0 && s.Labels[workload.StackLabel] == r.Stack && r.then(s.Name).Name == "" {
			r.result.Added = append(r.result.Added, s.Name)
		}
	}
	return nil
}

// checkStops refuses what would fail only after the services have stopped.
func (r *stackRun) checkStops() error {
	today := workload.New(r.today)
	nodeIDs := r.data.Nodes()
	for _, name := range r.result.Stops {
		nodeIDs = append(nodeIDs, today.NodesOf(name)...)
	}
	for _, n := range today.Nodes() {
		if slices.Contains(nodeIDs, n.ID) && n.Availability != workload.Active {
			return fmt.Errorf("%w: Swarm cannot stop and start the stack's tasks on %s, whose availability is %s", ErrStackBlocked, n.Name(), n.Availability)
		}
	}
	for _, held := range today.Held() {
		lacksData := slices.ContainsFunc(held.Awaited, func(h workload.Home) bool { return !h.Stopped })
		if lacksData && slices.Contains(r.result.Stops, held.Name) && !r.data.Restores(held.Name) {
			return fmt.Errorf("%w: service %s is held, and this run has no backup for it. %s %s", ErrStackBlocked, held.Name, held.Text, held.Steps.Sentences())
		}
	}
	return nil
}

// chooseToken includes the last run, so that the token of a finished run confirms no second one.
func (r *stackRun) chooseToken() {
	if r.result.Resumes {
		r.result.Token = r.note.Token
		return
	}
	if len(r.result.Stops) == 0 && !slices.ContainsFunc(r.result.Objects, isChanged) {
		return
	}
	actions := slices.Concat([]string{r.Stack, r.At, r.note.Token, r.objectsToken}, r.result.Stops, r.data.Actions())
	r.result.Token = volume.Token(r.swarm.Self.ClusterID, actions)
}

func (r *stackRun) addGuards() {
	today := inventory.New(workload.New(r.today), nil)
	for _, s := range r.swarm.Inventory.Model.Services() {
		if reversion := r.objects.Revert[s.Name]; slices.Contains(r.result.Stops, s.Name) && !reversion.IsDone {
			guard := r.data.Guard(s, today)
			guard.StackToken = r.result.Token
			reversion.Guard = &guard
			r.objects.Revert[s.Name] = reversion
		}
	}
}
