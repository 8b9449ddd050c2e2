package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
)

var (
	// ErrServicesDown is returned by Run, with a finished journal, if the managers are back but
	// Journal.Problems is not empty. Release returns it if the tasks of the service do not start.
	ErrServicesDown = errors.New("services need attention")
	// ErrServiceNotHeld is returned by Release for a service that is not held.
	ErrServiceNotHeld = errors.New("the service is not held")
	// ErrDataMissing is returned by Release if the data of the service is not where its tasks
	// would start, or if it does not know where they should start.
	ErrDataMissing = errors.New("the service's data is missing")
	// ErrRestoreUnfinished is returned by Release while the data of the service is half restored.
	ErrRestoreUnfinished = errors.New("a restore of its data has not finished")
)

// ServiceEditor is an optional interface of a Daemon, for GatherOptions.ProtectServices. Its types are
// internal, so only types of this module implement it.
type ServiceEditor interface {
	// Workloads needs a leader.
	Workloads(ctx context.Context) (workload.Swarm, error)
	// Has reports whether dockerd's own host has a volume or an image. It needs no swarm.
	Has(ctx context.Context, what workload.Data) (bool, error)
	// EditService stores the labels, the constraints and the limit per node that edit sets.
	// Like EditNodeLabels it may call edit several times, and ignores an object that is gone.
	EditService(ctx context.Context, id string, edit func(*workload.Service)) error
	EditNodeLabels(ctx context.Context, id string, edit func(map[string]string)) error
}

// ReleaseOptions specify where the data of a held service is.
type ReleaseOptions struct {
	// On are the IDs of the nodes that have the data now. If it is empty, they are the hosts
	// that had the data before.
	On []string
	// Self is the node ID of the connected dockerd. Only its host can be checked for the data.
	Self string
	// Force releases the service even if its data is missing or its tasks do not start.
	Force bool
	// Wait limits the wait for the tasks.
	Wait time.Duration
	// Probation is how long the tasks must keep running, if they are likely to fail. Release then stops waiting
	// as soon as they keep failing.
	Probation time.Duration
}

// Release ends the hold of a service, given by name or ID. It first starts the tasks on the nodes that
// have the data, because afterwards the scheduler could choose any node. Then it restores the
// service's spec. With Force, it also accepts the data of a service whose hold another update has ended.
//
// After an error the service stays held, and Release can be repeated. But if it has its data, and cannot start
// anywhere else, the hold ends even if the tasks fail. Release then returns ErrServicesDown too.
//
// It returns ErrServiceNotHeld, ErrDataMissing, ErrRestoreUnfinished, ErrServicesDown, and errors from
// dockerd.
func Release(ctx context.Context, d ServiceEditor, service string, o ReleaseOptions) error {
	swarm, err := d.Workloads(ctx)
	if err != nil {
		return err
	}
	isNamed := func(h workload.Held) bool { return h.Name == service || h.ID == service }
	if ended, ok := find.First(workload.New(swarm).EndedHolds(), isNamed); ok && o.Force { // the update replaces the previous spec
		if err := d.EditService(ctx, ended.ID, func(*workload.Service) {}); err != nil {
			return err
		}
		return removeUnusedLabels(ctx, d)
	}
	held, ok := find.First(workload.New(swarm).Held(), isNamed)
	if !ok {
		return errors.Join(fmt.Errorf("%s: %w", service, ErrServiceNotHeld), removeUnusedLabels(ctx, d),
			holds.RestoreUpdateSettings(ctx, d, swarm.Services))
	}
	if len(held.Restoring) > 0 && !o.Force {
		return fmt.Errorf("service %s: %w", held.Name, ErrRestoreUnfinished)
	}
	moves, err := o.newHomes(held, swarm.Nodes)
	if err = errors.Join(err, o.checkHere(ctx, d, held, moves, workload.New(swarm))); err != nil && !o.Force {
		return err
	}
	err = d.EditService(ctx, held.ID, func(s *workload.Service) {
		for from, to := range moves {
			s.MoveHome(from, to)
		}
		if o.Force { // the new task must get its node while the service is still held
			s.EndSlowStart()
		}
	})
	if err != nil {
		return err
	}
	for _, id := range slices.AppendSeq(slices.Clone(o.On), maps.Values(moves)) {
		if err := holds.Allow(ctx, d, id, held.NodeLabel); err != nil {
			return err
		}
	}
	if err := resubmit(ctx, d, held.ID); err != nil {
		return err
	}
	return releaseAfterStart(ctx, d, held, o)
}

// newHomes maps the node IDs of the awaited homes to the nodes that replace them, even if it returns
// an error. The nodes of On replace those that are gone, in their order.
func (o ReleaseOptions) newHomes(held workload.Held, nodes []workload.Node) (map[string]string, error) {
	moves := map[string]string{}
	spare := slices.Clone(o.On)
	var gone []workload.Home
	for _, home := range held.Awaited {
		if n, found := nodeOfHome(nodes, home); found && (len(o.On) == 0 || slices.Contains(o.On, n.ID)) {
			moves[home.NodeID] = n.ID
			spare = slices.DeleteFunc(spare, func(id string) bool { return id == n.ID })
		} else {
			gone = append(gone, home)
		}
	}
	var errs []error
	for i, home := range gone {
		if i < len(spare) {
			moves[home.NodeID] = spare[i]
		} else {
			errs = append(errs, fmt.Errorf("%w: service %s had %s, and no ready node replaces that node", ErrDataMissing, held.Name, home))
		}
	}
	return moves, errors.Join(errs...)
}

// checkHere looks for the data on this host, if tasks are to start here.
func (o ReleaseOptions) checkHere(ctx context.Context, d ServiceEditor, held workload.Held, moves map[string]string, model *workload.Model) error {
	var needed []workload.Data
	for _, home := range held.Awaited {
		if to, ok := moves[home.NodeID]; ok && to == o.Self {
			needed = append(needed, home.Data...)
		}
	}
	if needed == nil && slices.Contains(o.On, o.Self) { // it replaces a node that has the label and is gone
		g, _ := find.First(model.Guards(func(workload.Home) bool { return true }, false), func(g workload.Guard) bool { return g.ServiceID == held.ID })
		if len(g.Present) > 0 {
			needed = g.Present[0].Data
		}
	}
	for _, one := range needed {
		if (inspector{editor: d, isEmptyDir: isEmptyDir, model: model}).checkNeed(ctx, workload.Requirement{Service: held.Name, Data: one}) != present {
			return fmt.Errorf("%w: this host does not have %s of service %s", ErrDataMissing, one, held.Name)
		}
	}
	return nil
}

// nodeOfHome finds a host that may have a new node ID, or the only node of the swarm.
func nodeOfHome(nodes []workload.Node, home workload.Home) (workload.Node, bool) {
	if n, ok := find.First(nodes, func(n workload.Node) bool { return (n.ID == home.NodeID && n.Ready) || len(nodes) == 1 }); ok {
		return n, true
	}
	named := slices.DeleteFunc(slices.Clone(nodes), func(n workload.Node) bool { return n.Hostname != home.Hostname || !n.Ready })
	if len(named) != 1 {
		return workload.Node{}, false
	}
	return named[0], true
}

// resubmit updates held services whose nodes have just got their labels. Another version of Docker
// Engine may fill in defaults at the first update, and so restart the tasks: that must happen while
// the service is still held. It also replaces the tasks that the scheduler has forgotten.
func resubmit(ctx context.Context, d ServiceEditor, ids ...string) error {
	var held []workload.Held
	err := poll(ctx, steadyPeriod, "the tasks are assigned to nodes", func() (bool, error) {
		swarm, err := d.Workloads(ctx)
		held = slices.DeleteFunc(workload.New(swarm).Held(), func(h workload.Held) bool {
			return !slices.Contains(ids, h.ID) || (h.Pending && len(h.Awaited) > 0)
		})
		return !slices.ContainsFunc(held, func(h workload.Held) bool { return h.Pending }), err
	})
	if errors.Is(err, ErrTimeout) && len(held) > 0 {
		err = nil
	}
	for i := 0; err == nil && i < len(held); i++ {
		err = d.EditService(ctx, held[i].ID, func(s *workload.Service) {
			if held[i].Pending {
				s.Reschedule()
			}
		})
	}
	return err
}

// allTasks exceeds the desired number of tasks of any service.
const allTasks = 1 << 30

// releaseAfterStart waits for the tasks, and ends the hold unless the data still needs it.
func releaseAfterStart(ctx context.Context, d ServiceEditor, held workload.Held, o ReleaseOptions) error {
	wait := serviceWait{timeout: o.Wait, probation: o.Probation, skipsFailing: o.Probation > 0}
	model, short, err := awaitServices(ctx, d, wait, map[string]int{held.ID: allTasks}, d.Workloads)
	if err != nil {
		return err
	}
	var down error
	if len(short) > 0 && !o.Force {
		down = releaseErrorOf(model, short[0])
		if !short[0].EndsHold {
			return down
		}
	}

	if err := endSlowStarts(ctx, d, model, held.ID); err != nil {
		return err
	}
	if err := unhold(ctx, d, held.ID); err != nil {
		return err
	}
	return errors.Join(down, removeUnusedLabels(ctx, d))
}

func releaseErrorOf(model *workload.Model, f workload.Shortfall) *ReleaseError {
	runs := fmt.Sprintf("runs %d of %s", f.Running, words.Count(f.Expected, "task", "tasks"))
	if f.EndsHold {
		return &ReleaseError{Reason: fmt.Sprintf("service %s has its data and is released, but %s. %s", f.Service, runs, f.Reason), Remedy: f.Remedy}
	}
	e := &ReleaseError{Reason: fmt.Sprintf("service %s %s and stays held. %s", f.Service, runs, f.Reason), Remedy: f.Remedy}
	h, isHeld := find.First(model.Held(), func(h workload.Held) bool { return h.ID == f.ServiceID })
	if isHeld && h.Steps.Sentences() != f.Remedy && !f.Replaying {
		e.Remedy += " " + h.Text + " " + h.Steps.Sentences()
	}
	return e
}

// endSlowStarts replaces the tasks of those services that have failed during a slow start. That must happen while they are held,
// because their own order of updates could run two tasks on the same data.
func endSlowStarts(ctx context.Context, d ServiceEditor, model *workload.Model, ids ...string) error {
	for _, s := range model.Services() {
		if !s.SlowStart || !slices.Contains(ids, s.ID) {
			continue
		}
		if err := d.EditService(ctx, s.ID, (*workload.Service).EndSlowStart); err != nil {
			return err
		}
		err := poll(ctx, startingTimeout, "the task of "+s.Name+" is replaced", func() (bool, error) {
			swarm, err := d.Workloads(ctx)
			return !workload.New(swarm).IsInSlowStart(s.Name), err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// ReleaseError is returned by Release if the tasks of the service do not start. It wraps
// ErrServicesDown. Remedy may name commands, so it is not part of the error's text.
type ReleaseError struct{ Reason, Remedy string }

func (e *ReleaseError) Error() string { return ErrServicesDown.Error() + ": " + e.Reason }
func (e *ReleaseError) Unwrap() error { return ErrServicesDown }

// unhold restores the spec of a service. Tasks whose nodes match its constraints keep running.
// The label goes last, so that an interrupted release is still shown, and so that the spec of
// `docker service rollback` never has the constraint. The third update takes the label out of it.
func unhold(ctx context.Context, d ServiceEditor, id string) error {
	restoreSpec := func(s *workload.Service) {
		s.Unpin()
		s.Isolated = false
		s.Unchecked = false
		s.SlowStart = false
		s.StopsFirst = false
	}
	if err := d.EditService(ctx, id, restoreSpec); err != nil {
		return err
	}
	removeLabel := func(s *workload.Service) { delete(s.Labels, workload.HeldLabel) }
	if err := d.EditService(ctx, id, removeLabel); err != nil {
		return err
	}
	return d.EditService(ctx, id, removeLabel) // the service has its own update settings again, which may have rolled it back
}

// removeUnusedLabels removes the data labels that no constraint names, and that no ended hold needs.
func removeUnusedLabels(ctx context.Context, d ServiceEditor) error {
	swarm, err := d.Workloads(ctx)
	if err != nil {
		return err
	}
	used := map[string]bool{}
	for _, s := range swarm.Services {
		if s.EndedHold != nil {
			used[s.EndedHold.NodeLabel] = true
		}
		for _, c := range s.Constraints {
			label, _, _ := strings.Cut(strings.TrimPrefix(c, "node.labels."), "==")
			used[label] = true
		}
	}
	unused := func(key, _ string) bool { return strings.HasPrefix(key, workload.DataLabelPrefix) && !used[key] }
	for _, n := range swarm.Nodes {
		before := len(n.Labels)
		maps.DeleteFunc(n.Labels, unused)
		if len(n.Labels) < before {
			err = errors.Join(err, d.EditNodeLabels(ctx, n.ID, func(labels map[string]string) { maps.DeleteFunc(labels, unused) }))
		}
	}
	return err
}

const (
	// steadyPeriod is how long a result must last. A node that has just become ready needs a
	// moment to report that its old containers have exited.
	steadyPeriod = 2 * time.Second
	// monitoredPeriod replaces steadyPeriod and the update's own monitor period, which may be minutes. It is
	// Swarm's default for the latter.
	monitoredPeriod = 5 * time.Second
	// stalledTimeout is the wait while no task is starting. Swarm restarts a task after 5 s.
	stalledTimeout = 15 * time.Second
	// startingTimeout is the wait while a task is starting, for example pulling its image.
	startingTimeout = 2 * time.Minute
	// servicesInterval is the pause between two lists of all tasks.
	servicesInterval = 500 * time.Millisecond
)

// serviceWait defines how long awaitServices waits.
type serviceWait struct {
	timeout time.Duration
	// probation replaces steadyPeriod if it is longer.
	probation time.Duration
	// skipsBlocked ends the wait for services that need the operator, and skipsFailing for those that still keep failing.
	skipsBlocked, skipsFailing bool
}

// awaitServices waits until the expected tasks run, or no more will. It returns the last state and the
// services that lack tasks.
func awaitServices(ctx context.Context, d ServiceEditor, wait serviceWait, expected map[string]int,
	read func(context.Context) (workload.Swarm, error),
) (model *workload.Model, short []workload.Shortfall, err error) {
	var steady stopwatch
	var readErr error
	period := max(steadyPeriod, wait.probation)
	begun := time.Now()
	fewest := 0
	progress := time.Now()
	var lastStarting time.Time
	restarts := restarter{}
	err = poll(ctx, wait.timeout, "the services are running", func() (bool, error) {
		if model != nil {
			_ = await.Sleep(ctx, servicesInterval) // poll notices that ctx is done
		}
		var swarm workload.Swarm
		if swarm, readErr = read(ctx); readErr != nil {
			return false, nil //nolint:nilerr // an election may be under way
		}
		model = workload.New(swarm)
		short = model.Shortfalls(expected)
		all := len(short)
		short = slices.DeleteFunc(short, func(f workload.Shortfall) bool { return f.Monitored })
		if len(short) < all {
			period = max(period, monitoredPeriod)
		}
		missing := 0
		idleTimeout := max(stalledTimeout, period)
		settled := true
		for _, f := range short {
			if wait.skipsFailing && f.LastFailure.After(begun) {
				return true, nil
			}
			missing = missing + f.Expected - f.Running
			settled = settled && wait.skipsBlocked && f.Waits
			if f.Starting || f.Prepared {
				lastStarting = time.Now()
			}
			// A service that exits until its database answers has no task between two attempts.
			if time.Since(lastStarting) < stalledTimeout {
				idleTimeout = startingTimeout
			}
			if f.Replaying {
				progress = time.Now()
			}
		}
		if restarts.restart(ctx, d, short) || fewest == 0 || missing < fewest {
			fewest = missing
			progress = time.Now()
		}
		return steady.exceeds(settled, period) || time.Since(progress) > idleTimeout, nil
	})
	if model == nil || (readErr != nil && len(short) == 0) {
		return nil, nil, cmp.Or(readErr, err)
	}
	if err := ignoreTimeout(err); err != nil {
		return model, short, err
	}
	return model, short, holds.RestoreUpdateSettings(ctx, d, model.Services())
}
