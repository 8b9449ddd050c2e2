package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// This file says what a restore leaves undone, and prints the commands that would do it.

// commandFor returns the command that replaces this data on the node of a step with b.
func (v *restoreView) commandFor(step *Step, b *volumes.Backup, data ...workload.Data) workload.RestoreCommand {
	home := workload.Home{NodeID: step.node.ID, Hostname: step.Hostname, Data: step.home.Data}
	return v.inventory.RestoreOf(step.service, home, b, data)
}

// describeKept adds the facts about each mount that a prepared step leaves as it is. It fails if a service that waits for its data
// would start without some of it.
func (p *preparation) describeKept(ctx context.Context, step *Step, all []*Step) error {
	lacksData := step.node.ID != step.home.NodeID || (step.home.Awaited && !step.isResumed)
	for _, d := range step.unrestored() {
		f := p.sourceOf(step, d, all)
		stored, isCovered := f.backup.Part(d)
		if !isCovered {
			continue
		}
		now, isMeasured := p.measure(ctx, step, f, stored)
		flag := "--mount " + sanitize.ShellWord(cmp.Or(step.service.Targets(d)...))
		if lacksData && isMeasured && now.Files == 0 && slices.Contains(step.LeftOut, d) {
			return host.Usagef("the service would start without %s, which is empty: add %s", d, flag)
		}
		facts := "It was not compared with the backup."
		if isMeasured {
			facts = fmt.Sprintf("It has %s, and the backup has %s.", describeAmount(now), describeAmount(stored))
		}
		remedy := "run " + p.commandFor(step, step.Backup, d).String()
		if step.names != nil {
			remedy = "repeat this command with --keep-old " + flag
		}
		step.Unrestored = append(step.Unrestored, fmt.Sprintf("The %s stays as it is. %s Only if the backup should replace it, %s.", d, facts, remedy))
	}
	for _, m := range step.mounts() {
		if p.keepOld && !p.sourceOf(step, m.Data, all).backup.Covers(m.Data) {
			step.Unrestored = append(step.Unrestored, fmt.Sprintf("The backup has no copy of %s.", m.Data))
		}
	}
	return nil
}

// measure reports false after any error, because a mount that the restore leaves alone must not keep it from working.
func (p *preparation) measure(ctx context.Context, step *Step, f *fill, stored volumes.Part) (now volumes.Part, isMeasured bool) {
	isSame := func(part volumes.Part) bool { return part.Data == stored.Data }
	if now, isMeasured = find(step.measured, isSame); isMeasured || stored.Files == 0 {
		return now, isMeasured
	}
	m := p.mountFor(step.service, stored, slices.Contains(step.shared, stored.Data))
	result, err := p.inspect(ctx, step, f, []node.Mount{m})
	if err == nil && !slices.Contains(slices.Concat(result.Present, step.Present), stored.Data) {
		return volumes.Part{}, true
	}
	return find(result.Measured, isSame)
}

func describeAmount(p volumes.Part) string {
	return words.Count(p.Files, "file", "files") + " with " + units.Size(p.Size)
}

// describeSources names the data that a step restores from another backup than its own, and the files that other services lose.
func (p *preparation) describeSources(step *Step, all []*Step) {
	step.Sources = map[string]string{}
	for _, d := range slices.Concat(step.restores(), step.shared) {
		if b := sourceAt(step.place(d), all); b != nil && b.Name() != step.Backup.Name() && step.Sources[d.String()] == "" {
			step.Sources[d.String()] = b.Name()
			step.Superseded = append(step.Superseded, fmt.Sprintf("The backup of %s is the one that %s made for %s at %s.",
				d, b.Hostname, b.Subject().Describe(), b.DescribeTime()))
		}
	}
	for _, c := range step.copiesOf(step.writes()) {
		if len(c.Backup.ExcludedFiles) > 0 && step.names == nil {
			p.describeExcluded(step, c)
		}
	}
}

// sourceAt returns the backup with which one of the steps fills a place, or nil.
func sourceAt(at workload.Place, all []*Step) *volumes.Backup {
	for _, step := range all {
		for _, c := range step.copiesOf(step.writes()) {
			if step.place(c.Data).Is(at) {
				return c.Backup
			}
		}
	}
	return nil
}

func (p *preparation) describeExcluded(step *Step, c volumes.DataCopy) {
	at := step.model.PlaceOf(step.Service, step.home.NodeID, c.Data)
	isCompared := map[string]bool{c.Backup.Service: true}
	for _, other := range slices.Concat(p.inventory.GoodCopies(at), cmp.Or(p.latest, p.inventory).GoodCopies(at)) {
		b := other.Backup
		wasCompared := isCompared[b.Service]
		isCompared[b.Service] = true
		if wasCompared || len(c.Lacks(other)) == 0 {
			continue
		}
		text := fmt.Sprintf("This copy of %s excludes %s, which the backup of %s has. To get those files, run %s.", c.Data, words.List(c.Lacks(other)),
			b.Subject().Describe(), workload.RestoreCommand{Service: b.Service, From: b.Hostname, At: b.Finished, Extracts: true})
		step.excluded = append(step.excluded, text)
		step.Warnings = append(step.Warnings, text)
	}
}

// copiesOf returns the copies with which the step fills this data.
func (s *Step) copiesOf(data []workload.Data) (all []volumes.DataCopy) {
	for _, d := range data {
		if f, found := find(s.fills, func(f *fill) bool { return f.fills(d) }); found {
			all = append(all, f.backup.CopyOf(d))
		} else if s.Backup.Covers(d) { // an earlier run has restored it
			all = append(all, s.Backup.CopyOf(d))
		}
	}
	return all
}

// describeSuspect offers the skipped backup for the mounts of the step, or says that the step has no suspect backup.
func (p *preparation) describeSuspect(step *Step) {
	copies := step.copiesOf(step.restores())
	isSuspect := func(c volumes.DataCopy) bool { return len(c.Backup.Suspect) > 0 }
	if p.Suspect && !slices.ContainsFunc(copies, isSuspect) {
		step.Warnings = append(step.Warnings, "This backup is not suspect. `swarmdr volume list` shows whether a suspect one exists, and its time for --at.")
	}
	if step.Skipped == nil || step.names != nil {
		return
	}
	isSkipped := func(c volumes.DataCopy) bool { return !c.Shared || len(step.Skipped.DoubtsAbout(c.Data)) > 0 }
	if len(step.LeftOut) > 0 && !slices.ContainsFunc(copies, isSkipped) {
		step.Skipped = nil
		return
	}
	step.SkippedCommand = p.commandFor(step, step.Skipped, step.restores()...).String()
}

// findKeptDoubts notes the doubts about data that a step leaves as it is. It asks the newest backups, whichever one is restored.
func (p *preparation) findKeptDoubts(step *Step) {
	inv := cmp.Or(p.latest, p.inventory)
	s := cmp.Or(inv.Service(step.Service), &inventory.Service{})
	it := itemOf(s, step.home)
	if it == nil || len(step.unrestored()) == 0 {
		return
	}
	step.doubts = s.DoubtsAfter(it, slices.Concat(step.restores(), step.placed)...)
	if len(step.doubts) == 0 {
		return
	}
	var doubted []workload.Data
	for _, doubt := range step.doubts {
		if slices.Contains(step.unrestored(), doubt.Data) {
			doubted = append(doubted, doubt.Data)
		}
	}
	command := inv.RestoreOfDoubted(s, it, step.doubts)
	if good, _ := defaultBackup(it); len(doubted) > 0 {
		command = inv.RestoreOf(s, workload.Home{NodeID: step.node.ID, Hostname: step.Hostname, Data: it.Data}, good, doubted)
	}
	step.doubtRemedy = suspectRemedy(step.Service, command.String())
	step.Unrestored = append(step.Unrestored, "Suspect data stays in place: "+step.describeDoubts()+".")
}

func (s *Step) describeDoubts() string { return strings.Join(volumes.DescribeDoubts(s.doubts), "; ") }

// keptDoubts returns ErrDoubtRemains for each step that has any.
func keptDoubts(steps []*Step) (failed error) {
	for _, s := range steps {
		if len(s.doubts) > 0 {
			err := fmt.Errorf("%w of %s: %s", ErrDoubtRemains, s.describeDestination(), s.describeDoubts())
			failed = errors.Join(failed, SuspectError{err, s.doubtRemedy})
		}
	}
	return failed
}

// noteRestored records the finished steps in the swarm, so that status knows of them, and an agent backs them up soon.
func (r *restorer) noteRestored(ctx context.Context, steps []*Step) {
	done := slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return !s.Done || s.isNeedless() })
	if len(done) == 0 || r.IntoVolume != "" {
		return
	}
	_, err := r.manager.EditPolicy(ctx, func(p *workload.Policy) error {
		now := time.Now().UTC()
		for _, s := range done {
			at := workload.Placed{Service: s.Service, NodeID: s.node.ID}
			for _, c := range s.copiesOf(s.placed) {
				p.Runs.AddRestoredMount(workload.RestoredMount{Placed: at, Data: c.Data, At: now, Gaps: c.Gaps()})
			}
			if s.settlesNode() {
				p.Runs.AddRestored(workload.Restored{Placed: at, At: now, ByMount: true})
			}
		}
		return nil
	})
	if err != nil {
		r.Progress(fmt.Sprintf("warning: `swarmdr status` does not know of this restore until the next backup: %v", err))
	}
}

// settlesNode reports whether the service has its local data on the node after a step.
func (s *Step) settlesNode() bool {
	return !slices.ContainsFunc(s.doubts, func(doubt volumes.Doubt) bool { return !slices.Contains(s.shared, doubt.Data) })
}
