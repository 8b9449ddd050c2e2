package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// plan also returns the steps if a node has refused one of them.
func (r *manualRestore) plan(ctx context.Context, s *inventory.Service) (steps []*Step, err error) {
	homes, err := r.homesToRestore(s)
	if err != nil {
		return nil, err
	}
	if len(homes) == 0 {
		return nil, volume.ErrNoBackup
	}
	if steps, err = r.planSteps(s, homes); err != nil {
		return nil, err
	}
	r.prepared.prepare(ctx, steps)
	if step, failed := find.First(steps, func(s *Step) bool { return s.err != nil }); failed {
		return steps, fmt.Errorf("on %s: %w", step.Hostname, step.err)
	}
	steps, err = r.withNested(ctx, steps, func() ([]*Step, error) { return r.planSteps(s, homes) })
	r.warnOfFailures(steps)
	r.warnOfNewerData(steps)
	return steps, err
}

// finishedStep returns the step that an interrupted restore has completed for a home, or nil.
func (r *manualRestore) finishedStep(s *inventory.Service, home workload.Home) *Step {
	hold, _ := s.Hold()
	b, found := find.First(slices.Concat(r.Newest, r.foreign), func(b *volumes.Backup) bool { return b.Name() == hold.Restored[home.NodeID] })
	if !found || home.Awaited {
		return nil
	}
	n, _ := r.Node(home.NodeID)
	step := &Step{Service: s.Name, Hostname: n.Name(), Backup: b, Done: true, home: home, node: n, service: s, model: r.model()}
	r.addMounts(step, home.Data)
	for _, m := range step.mounts {
		if step.isChosenIn(hold, m.Data) {
			m.isPlaced = true
		} else {
			m.owner = leftOut
		}
	}
	return step
}

// homesToRestore returns the homes that the service waits for or has just got, or else all.
func (r *manualRestore) homesToRestore(s *inventory.Service) ([]workload.Home, error) {
	homes := slices.DeleteFunc(slices.Clone(s.Homes), func(h workload.Home) bool { return !h.Awaited && r.finishedStep(s, h) == nil })
	if len(homes) == 0 {
		homes = homesOf(s)
	}
	from := r.From
	flag := "--from"
	if r.isForeign() { // From is no node of this service
		from = ""
		flag = "--on"
	}
	for _, name := range []string{from, r.On} {
		if named := slices.DeleteFunc(slices.Clone(homes), func(h workload.Home) bool { return h.Hostname != name && h.NodeID != name }); len(named) > 0 {
			return named, nil
		}
	}
	if len(homes) > 1 && r.From+r.On != "" {
		return nil, host.Usagef("service %s has data on %d nodes: name one of them with %s", s.Name, len(homes), flag)
	}
	return homes, nil
}

// targetOf returns the node that gets the data of a home.
func (r *manualRestore) targetOf(s *inventory.Service, home workload.Home) (workload.Node, error) {
	hold, _ := s.Hold()
	begun, _ := find.First(hold.Restoring, func(old workload.Restoring) bool { return old.From == home.NodeID })
	names := []string{begun.To, home.NodeID, home.Hostname}
	if r.On != "" {
		names = []string{r.On}
	}
	if n, found := readyNode(r.Swarm, names...); found {
		return n, r.checkConstraints(s, n)
	}
	if r.On != "" {
		return workload.Node{}, host.Usagef("--on %s: the swarm must have exactly one ready node with that host name or ID", r.On)
	}
	return workload.Node{}, fmt.Errorf("its data was on %s, and %w", home.Hostname, ErrNoNode)
}

// checkConstraints refuses a node that the operator has named, if a running service could not start on its data there.
// One that is down loses nothing, and the runbook replace-host changes its constraints only after the restore.
func (r *manualRestore) checkConstraints(s *inventory.Service, n workload.Node) error {
	stopsTasks := r.IntoVolume == "" && !isNeverHeld(s) && r.model().HasRunningTask(s.Name)
	if r.On == "" || !stopsTasks || r.model().MayRun(s.Service, n.ID) {
		return nil
	}
	return host.Usagef("--on %s: the constraints of service %s exclude that node. Change them first with `docker service update`, or name another node", r.On, s.Name)
}

// planSteps leaves out the homes whose data another step restores on a share.
func (r *manualRestore) planSteps(s *inventory.Service, homes []workload.Home) (steps []*Step, err error) {
	isCovered := func(home workload.Home) bool {
		return slices.ContainsFunc(steps, func(step *Step) bool { return r.standsFor(step, home) })
	}
	failures := make([]error, len(homes))
	for i, home := range homes {
		var step *Step
		if step, failures[i] = r.planStep(s, home); failures[i] == nil && !isCovered(home) {
			steps = append(steps, step)
		}
	}
	for i, err := range failures {
		if err != nil && !isCovered(homes[i]) {
			return nil, err
		}
	}
	return steps, nil
}

// standsFor reports whether a step restores all data of another home, because that data is on shares.
func (r *manualRestore) standsFor(step *Step, home workload.Home) bool {
	return !slices.ContainsFunc(home.Data, func(d workload.Data) bool { return !slices.Contains(step.home.Data, d) || !r.isShared(step, d) })
}

// planStep does not repeat what an interrupted run of the same command has finished.
func (r *manualRestore) planStep(s *inventory.Service, home workload.Home) (*Step, error) {
	step, err := r.chooseStep(s, home)
	if finished := r.finishedStep(s, home); finished != nil && !r.asksForMore(step, finished) {
		return finished, nil
	}
	return step, err
}

// chooseStep chooses the backup and the node for a home.
func (r *manualRestore) chooseStep(s *inventory.Service, home workload.Home) (*Step, error) {
	if r.isForeign() {
		return r.planForeign(s, home)
	}
	b, skipped, err := r.chooseBackup(s, home)
	if err != nil {
		return nil, err
	}
	target, err := r.targetOf(s, home)
	step := r.newStep(s, home, target, b)
	step.Skipped = skipped
	return step, err
}

// asksForMore reports whether a new step would change more than the finished one has. step is nil if
// the options choose no backup.
func (r *manualRestore) asksForMore(step, finished *Step) bool {
	if r.On != "" && r.On != finished.node.ID && r.On != finished.node.Hostname {
		return true
	}
	if !r.KeepOld && len(r.Mounts) == 0 {
		return false
	}
	if step == nil {
		return r.From != ""
	}
	probe := *step
	r.addMounts(&probe, step.data(nil))
	isSame := step.Backup.Name() == finished.Backup.Name() && step.node.ID == finished.node.ID
	if !isSame || r.prepared.limitToMounts(&probe, nil) != nil {
		return true
	}
	staying := slices.Concat(probe.dataWhere(ownedBy(leftOut)), r.prepared.findExempt(&probe, nil))
	return finished.hasMount(ownedBy(leftOut), func(m *mountPlan) bool { return step.Backup.Covers(m.Data) && !slices.Contains(staying, m.Data) })
}

// warnOfFailures adds the way to the backup from before the failures.
func (r *manualRestore) warnOfFailures(steps []*Step) {
	for _, step := range steps {
		b := step.Backup
		if !b.WasFailing() && !r.Inventory.IsStillFailing(b, step.home.NodeID) {
			continue
		}
		if !b.WasFailing() { // it was made right after the first failure, and so lacks this caution
			step.Warnings = append(step.Warnings, b.FailingCaution())
		}
		if b.Failing.Before.Name != "" && !r.isForeign() {
			step.Warnings = append(step.Warnings, r.Inventory.FailingRemedy(b, step.home.NodeID).Sentences())
		}
	}
}

// warnOfNewerData adds a warning to each step that restores older data than its operator may expect.
func (r *manualRestore) warnOfNewerData(steps []*Step) {
	// A printed time has milliseconds. A typed one has whole seconds, or is relative to now.
	namesBackup := r.At.Nanosecond() != 0 && r.At.Equal(r.At.Truncate(time.Millisecond))
	isNamed := func(b *volumes.Backup) bool { return workload.FormatAt(b.Finished) == workload.FormatAt(r.At) }
	for _, step := range pending(steps) {
		if r.isForeign() || step.isNested {
			continue
		}
		if namesBackup && !slices.ContainsFunc(r.Newest, isNamed) {
			step.Warnings = append(step.Warnings, "This backup is older than the time after --at. If a screen has printed that time, its backup has expired since.")
		}
		if r.Inventory.HasNewerData(step.service, step.Backup, step.node.ID) {
			step.Warnings = append(step.Warnings, fmt.Sprintf("%s may have newer data than this backup. To get that data, restore the backup that `swarmdr volume backup %s` makes there, which needs its agent.",
				step.Backup.Hostname, sanitize.ShellWord(step.Service)))
		}
	}
}

// pointInTime returns the time by which the backup to restore must have finished, or zero for the newest. After a reset
// to a VM snapshot, a swarm backs up its stale data into the same timeline. So the swarm's own timeline, named without
// a time, ends with the last backup that the swarm has forgotten.
func pointInTime(ctx context.Context, s *volume.Swarm, index *volumes.Index, service string, o Options) (time.Time, error) {
	if !o.At.IsZero() || index.Cluster() != s.Self.ClusterID || o.Timeline != s.Inventory.Model.Lineage().Own().ID {
		return o.At, nil
	}
	var own volumes.Index
	s.LimitToOwn(&own)
	all, err := index.All(ctx, service)
	for _, b := range all {
		if !own.Includes(b) && b.Finished.After(o.At) {
			o.At = b.Finished
		}
	}
	if !o.At.IsZero() {
		s.Host.Noticef("Using the last backup in timeline %s that this swarm has not made or has forgotten. For the swarm's own backups, omit --timeline.", o.Timeline)
	}
	return o.At, err
}
