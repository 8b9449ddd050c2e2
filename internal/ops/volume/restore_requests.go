package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// fill is the part of a step that comes from one backup.
type fill struct {
	backup  *volumes.Backup
	request node.Request
	// names is the argument with which backup was renamed.
	names map[workload.Data]workload.Data
	// delegated are the mounts that divide has left to other steps, or to an earlier run.
	delegated []node.Mount
}

func (f *fill) fills(d workload.Data) bool {
	return slices.ContainsFunc(f.request.Mounts, func(m node.Mount) bool { return m.Data == d && !m.Uncovered })
}

// prepare makes the requests of the steps, and has the nodes check them. It changes nothing. A step that cannot
// succeed gets an error.
func (p *preparation) prepare(ctx context.Context, steps []*Step) {
	p.findRestored(ctx)
	var restoredShares workload.Places
	for _, step := range steps {
		if step.err == nil {
			step.shared = p.findShared(step, step.data(steps))
		}
		if step.Done {
			restoredShares = append(restoredShares, step.places(step.withoutLeftOut(step.shared)...)...)
			p.findKeptDoubts(step)
		}
	}
	steps = pending(steps)
	for _, step := range steps {
		step.exempt = p.findExempt(step, steps)
		if step.err = p.limitToMounts(step, steps); step.err == nil {
			step.err = p.addFills(ctx, step, steps)
		}
	}
	spareSharesEverywhere(steps)
	steps = pending(steps)
	divide(steps, restoredShares, true)
	eachGroup(steps, nodeOf, func(onNode []*Step) {
		divide(onNode, p.restoredOn(onNode[0].node.ID), false)
		severalAtOnce(onNode, func(step *Step) { step.err = p.look(ctx, step) })
	})
	steps = pending(steps)
	eachGroup(steps, nodeOf, func(onNode []*Step) {
		severalAtOnce(onNode, func(step *Step) { step.err = p.check(ctx, step) })
	})
	for _, step := range steps {
		if step.reclaimKept(steps) {
			step.err = p.check(ctx, step)
		}
	}
	eachGroup(pending(steps), nodeOf, func(onNode []*Step) {
		severalAtOnce(onNode, func(step *Step) { step.err = p.describeKept(ctx, step, steps) })
	})
	for _, step := range pending(steps) {
		step.err = p.checkRemoteUsers(ctx, step)
		step.Done = step.isNeedless()
		p.describeSources(step, steps)
		p.findKeptDoubts(step)
		p.describeSuspect(step)
		step.Stops = step.Stops && !step.Done
	}
	p.noteHolds(pending(steps))
}

// isNeedless reports whether a service that waits for nothing keeps all its data on purpose.
func (s *Step) isNeedless() bool {
	hasWork := slices.ContainsFunc(s.fills, func(f *fill) bool {
		return len(f.delegated) > 0 || slices.ContainsFunc(f.request.Mounts, func(m node.Mount) bool { return !m.Uncovered || m.ByHand })
	})
	return len(s.Kept) > 0 && !hasWork && !s.home.Awaited && s.home.NodeID == s.node.ID
}

func (p *preparation) restoredOn(nodeID string) (all workload.Places) {
	for _, b := range p.restored[nodeID] {
		for _, part := range b.Parts {
			all = append(all, p.model().PlaceOf(b.Service, nodeID, part.Data))
		}
	}
	return all
}

func (v *restoreView) mountFor(s *inventory.Service, p volumes.Part, isShared bool) node.Mount {
	p.Shared = isShared
	isChosen := isShared && v.inventory.Model.IsChosen(s.Service, p.Data)
	return node.Mount{Part: p, Options: s.MountOf(p.Data).Options, ChosenShare: isChosen}
}

func (p *preparation) addFills(ctx context.Context, step *Step, all []*Step) (err error) {
	s := step.service
	b := step.Backup
	wanted := step.home.Data
	if s.Policy != nil {
		wanted = s.Policy.Choose(wanted)
	}
	step.fills = []*fill{{backup: b, names: step.names}}
	step.keepSurvivingDatabase(step.LeftOut)
	for _, d := range step.withoutLeftOut(step.data(all)) {
		source := p.sourceOf(step, d, all)
		from := source.backup
		part, covered := from.Part(d)
		wasLeftOut := b.Dump != "" && b.Labels == nil && s.MountOf(d).ReadOnly // by an earlier version
		if !covered && (!slices.Contains(wanted, d) || wasLeftOut) {
			continue
		}
		f, found := find(step.fills, func(f *fill) bool { return f.backup.Name() == from.Name() && maps.Equal(f.names, source.names) })
		if !found {
			f = source
			step.fills = append(step.fills, f)
		}
		m := p.mountFor(s, part, slices.Contains(step.shared, d))
		m.Uncovered = !covered
		f.request.Mounts = append(f.request.Mounts, m)
		step.Copies = step.Copies || (covered && !m.Shared && !slices.Contains(itemOf(s, step.home).Data, d))
	}
	if err := checkService(step); err != nil {
		return err
	}
	for _, f := range step.fills {
		if err := p.setSource(ctx, step, f); err != nil {
			return err
		}
		if err := f.addOptions(); err != nil {
			return err
		}
	}
	if request := &step.fills[0].request; b.Dump != "" && !step.skipsDump {
		step.Isolates = (s.Exposed || s.Isolated) && (s.Policy == nil || !s.Policy.Connected)
		step.unchecked = b.HasBuiltInDump()
		request.Isolated = step.Isolates
		request.Command, err = restoreCommand(s, step, request.Password)
	}
	return err
}

// data returns what the node of a step needs. Swarm may start a replica on any node of the restore, so each
// gets the files of all these replicas.
func (s *Step) data(all []*Step) []workload.Data {
	needed := slices.Clone(itemOf(s.service, s.home).Data)
	for _, p := range s.Backup.Parts { // a stopped service may have had data on several nodes that now share a host
		isReplaced := s.node.HasReplaced(s.Backup.NodeID, s.Backup.Hostname)
		if len(s.service.Homes) == 0 && isReplaced && s.service.MountOf(p.Data).Source != "" && !slices.Contains(needed, p.Data) {
			needed = append(needed, p.Data)
		}
	}
	for _, other := range all {
		for _, d := range other.home.Data {
			if other.service == s.service && !s.isDump() && s.service.IsReplicaData(d) && !slices.Contains(needed, d) {
				needed = append(needed, d)
			}
		}
	}
	return needed
}

// sourceOf returns an empty fill for the backup of the node on which a replica has last used its data.
func (p *preparation) sourceOf(step *Step, d workload.Data, all []*Step) *fill {
	if step.names == nil && slices.Contains(step.shared, d) {
		return p.sharedSource(step, d)
	}
	usedUntil := func(b *volumes.Backup) time.Time {
		if part, found := b.Part(d); part.Idle || !found || !part.HasFiles() {
			return part.UsedUntil
		}
		return b.Started
	}
	best := step.Backup
	for _, other := range all {
		if other.service != step.service || step.isDump() || other.isDump() {
			continue
		}
		isCandidate := step.service.IsReplicaData(d) && other.Backup.Covers(d)
		if isCandidate && (!best.Covers(d) || usedUntil(other.Backup).After(usedUntil(best))) {
			best = other.Backup
		}
	}
	return &fill{backup: best, names: step.names}
}

// setSource completes the request of a fill for its backup.
func (v *restoreView) setSource(ctx context.Context, step *Step, f *fill) (err error) {
	v.indexMutex.Lock()
	defer v.indexMutex.Unlock()
	b := f.backup
	request := &f.request
	request.ServiceID = step.service.ID
	request.Method = cmp.Or(request.Method, b.Method)
	request.Timeout = v.Wait
	request.Repository = b.Repository
	request.Snapshots = b.SnapshotIDs()
	request.RestoreID = step.restoring.ID
	if request.Password, err = v.password(ctx, v.host, v.index, b); err != nil {
		return err
	}
	if _, isRoot := v.logins[step.node.ID]; isRoot { // an agent uses its own credentials
		backend, err := host.ResticBackend(b.Store)
		if err != nil {
			return err
		}
		request.Backend = &backend
	}
	return checkStored(ctx, b)
}

func (s *Step) loads(d workload.Data) bool {
	return s.isDump() && volumes.IsLoadedInto(s.Backup.Method, s.Backup.Parts, d)
}

// restoreCommand returns the command that loads the dump of a step. It prefers the service's label to the recorded
// command, because the user may have corrected the label since the backup.
func restoreCommand(s *inventory.Service, step *Step, password string) ([]string, error) {
	if builtIn, isBuiltIn := node.BuiltInDumpFor(step.Backup.BuiltInDump); isBuiltIn {
		return workload.ParseCommand(builtIn.Restore)
	}
	if s.Policy != nil && s.Policy.Restore != nil && !s.Remembered {
		return s.Policy.Restore, nil
	}
	if s.Action == workload.Invalid {
		return nil, s.Err
	}
	commands, err := volumes.DecryptCommands(step.Backup.Commands, password)
	if err != nil {
		return nil, fmt.Errorf("backup %s is a dump, but %w", step.Backup.Name(), err)
	}
	if s.Remembered && errors.Is(s.Err, workload.ErrSettingsGone) && step.names == nil { // a new host could not decrypt the commands for its own backups
		step.labels = maps.Collect(maps.All(step.Backup.Labels))
		step.labels[workload.DumpLabel], step.labels[workload.RestoreLabel] = commands.Dump, commands.Restore
	}
	return workload.ParseCommand(commands.Restore)
}
