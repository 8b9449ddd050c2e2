package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// checkService refuses a service that could not use the restored data.
func (p *preparation) checkService(step *Step) error {
	s := step.service
	b := step.Backup
	renamed := func(part volumes.Part) bool {
		return (step.node.ID != b.NodeID && strings.Contains(part.Source, b.NodeID)) ||
			(step.node.Hostname != b.Hostname && strings.Contains(s.MountOf(part.Data).Source, ".Node.Hostname"))
	}
	isFilled := func(d workload.Data) bool {
		isFilledByOthers := p.isRecovery && !step.isDump() && s.HasCopyByOthers(b, d)
		return isRequested(step.mount(d)) || isFilledByOthers
	}
	switch {
	case s.Job:
		return errors.New("a job cannot be held, so its data must be restored by hand")
	case slices.ContainsFunc(b.Parts, renamed):
		return fmt.Errorf("the name of a mount depends on its node, so the service would not find the data on %s: restore it by hand", step.Hostname)
	case !slices.ContainsFunc(step.home.Data, isFilled):
		return fmt.Errorf("backup %s has none of the service's current mounts: to get its files, use --target DIRECTORY in place of --keep-old", b.Name())
	case step.isDump() && !s.Global && s.Replicas == 0:
		return errors.New("a dump needs a task to load it: scale the service to 1")
	case step.isDump() && step.home.Tasks != 1:
		return fmt.Errorf("a dump needs exactly one task on its node, but the service has %d", step.home.Tasks)
	}
	return nil
}

func (p *preparation) addDownloads(ctx context.Context, step *Step, all []*Step) (err error) {
	s := step.service
	b := step.Backup
	wanted := step.home.Data
	if s.Policy != nil {
		wanted = s.Policy.Choose(wanted)
	}
	step.downloads = []*download{{backup: b, names: step.names}}
	step.keepSurvivingDatabase(step.dataWhere(ownedBy(leftOut)))
	for _, d := range step.withoutLeftOut(step.data(all)) {
		source := p.sourceOf(step, d, all)
		from := source.backup
		part, covered := from.Part(d)
		if !covered && (!slices.Contains(wanted, d) || step.wasLeftOutByRelease(d)) {
			continue
		}
		dl, found := find.First(step.downloads, func(dl *download) bool { return dl.backup.Name() == from.Name() && maps.Equal(dl.names, source.names) })
		if !found {
			dl = source
			step.downloads = append(step.downloads, dl)
		}
		m := step.mount(d)
		m.Mount = p.mountFor(s, part, m.Shared)
		m.Uncovered = !covered
		m.source = dl
		m.owner = thisStep
		step.Copies = step.Copies || (covered && !m.Shared && !slices.Contains(volume.ItemOf(s, step.home).Data, d))
	}
	slices.SortStableFunc(step.mounts, func(a, b *mountPlan) int { // tokens have them in this order
		return slices.Index(step.downloads, a.source) - slices.Index(step.downloads, b.source)
	})

	if err := p.checkService(step); err != nil {
		return err
	}
	for _, dl := range step.downloads {
		if err := p.setSource(ctx, step, dl); err != nil {
			return err
		}
		if err := step.addOptions(dl); err != nil {
			return err
		}
	}
	if request := &step.downloads[0].request; b.Dump != "" && !step.skipsDump {
		step.Isolates = (s.Exposed || s.Isolated) && (s.Policy == nil || !s.Policy.Connected)
		step.unchecked = b.HasBuiltInDump()
		request.Isolated = step.Isolates
		request.Command, err = restoreCommand(s, step, request.Password)
	}
	return err
}

// wasLeftOutByRelease reports whether the backup lacks data only because its release has never copied such data. That is a
// read-only mount beside a dump, or a directory of logs.
func (s *Step) wasLeftOutByRelease(d workload.Data) bool {
	b := s.Backup
	if b.Dump != "" && b.Labels == nil && s.service.MountOf(d).ReadOnly {
		return true
	}
	return b.ByPolicy && slices.Contains(b.Excluded, d) && workload.IsBelowHostLogs(d.Source)
}

// data returns what the node of a step needs. Swarm may start a replica on any node of the restore, so each
// gets the files of all these replicas.
func (s *Step) data(all []*Step) []workload.Data {
	needed := slices.Clone(volume.ItemOf(s.service, s.home).Data)
	for _, p := range s.Backup.Parts { // a stopped service may have had data on several nodes that now share a host
		isReplaced := s.node.Succeeds(s.Backup.NodeID, s.Backup.Hostname, successor.Replaced)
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

// sourceOf returns an empty download for the backup of the node on which a replica has last used its data.
func (p *preparation) sourceOf(step *Step, d workload.Data, all []*Step) *download {
	if step.names == nil && step.mount(d).Shared {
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
	return &download{backup: best, names: step.names}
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
