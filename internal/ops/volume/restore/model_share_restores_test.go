package restore_test

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// typeRestore damages the data of a service, and restores it without advice.
func (m *shareModel) typeRestore(s workload.Service) {
	if s.Labels[workload.BackupLabel] == "false" {
		return
	}
	line := "swarmdr volume restore " + s.Name + " --keep-old --kit FILE"
	if m.oneIn(3) {
		run := max(len(m.runEnds)-pick(m.model, 1, 2), 0)
		line += " --at " + m.runEnds[run].UTC().Format(time.RFC3339Nano)
	}
	for _, mount := range s.Mounts {
		if m.oneIn(4) {
			line += " --mount " + mount.Target
		}
	}
	m.damage(s.Name)
	m.Logf("damage, and then $ %s", line)
	m.takeSkipped(m.runRestore(m.ParseRestore(line)))
}

// restoreAfterEmptyInbox makes a restore skip the backup that has the newest data.
func (m *shareModel) restoreAfterEmptyInbox() {
	m.Log("write, and empty inbox")
	m.writeToIntact()
	m.emptyInbox()
	m.backUpService(m.consumer)
	m.typeRestore(m.Spec(m.consumer))
}

var suspectCommand = regexp.MustCompile("`(swarmdr volume restore [^`]*--suspect[^`]*)`")

// takeSkipped runs the command for a skipped backup that lacks only the files of the inbox. An agent makes a backup first.
func (m *shareModel) takeSkipped(steps []*volumerestore.Step) {
	if len(steps) != 1 || steps[0].Skipped == nil {
		return
	}
	skipped := steps[0].Skipped
	isLoss := func(d volumes.Doubt) bool {
		return d.Kind != volumes.FilesShrunk || !strings.HasSuffix(d.Data.Source, inboxLocation)
	}
	if slices.ContainsFunc(skipped.AllDoubts(), isLoss) {
		return
	}
	match := suspectCommand.FindStringSubmatch(steps[0].String())
	if match == nil {
		m.Fatalf("the restore prints no command for the skipped backup: %s", steps[0])
	}
	c := m.ParseRestore(match[1])
	c.Printed = time.Now()
	m.backUpService(c.Service)
	m.Logf("$ %s", c.Line)
	for _, step := range m.runRestore(c) {
		if step.Backup.Name() != skipped.Name() {
			m.Errorf("choice: `%s` was printed for %s, but has restored %s", c.Line, skipped.Name(), step.Backup.Name())
		}
	}
}

// runRestore has the fifth rule: each mount that a command covers equals the named backup afterwards, and all other data is
// untouched. It returns no steps after a failure.
func (m *shareModel) runRestore(c volumetest.RestoreCall) []*volumerestore.Step {
	m.hint = "" // the operator does not follow it a second time
	before := m.allFiles()
	candidates := m.candidatesFor(c)
	plan, steps, err := m.PlanAndRestore(c.Service, c.Options)
	m.Logf("restore: %v: %v", steps, err)
	if err != nil && !m.mayFail(c, err, candidates) {
		m.Errorf("exit code: `%s` has failed: %v", c.Line, err)
	}
	if err != nil && !errors.Is(err, volumerestore.ErrDoubtRemains) {
		m.checkUntouched(c, before)
		return nil
	}
	kept := maps.Clone(before)
	covered := m.covered(c, steps, before)
	checkReportedLosses(m.world, m.coveredScope(c.Service, covered, before), plan)
	for at, source := range covered {
		delete(kept, at)
		m.checkChoice(c, source, candidates)
		if got := filesIn(m.world, at.dir); !source.matches(got) {
			m.Errorf("bytes: after `%s`, %s has %v, but %s has %v", c.Line, at.name, brief(got), source.backup.Name(), brief(source.files))
		}
		m.noteRestored(c, at)
	}
	m.checkUntouched(c, kept)
	for _, at := range m.inUse(c.Service) {
		if err == nil && m.doubtedBy[at] == c.Service && versionIn(at.dir) == 0 && at.name != inboxLocation {
			m.Errorf("doubt: `%s` has succeeded, but has kept the lost and suspect data of %s", c.Line, at.name)
		}
	}
	for _, t := range running(m.world, c.Service) {
		isThere := slices.ContainsFunc(steps, func(s *volumerestore.Step) bool { return s.Hostname == t.NodeID })
		if !isThere && m.hasLocalData(c.Service) {
			m.Errorf("bytes: after `%s`, the task runs on %s, which has got no data", c.Line, t.NodeID)
		}
	}
	return steps
}

func (m *shareModel) hasLocalData(service string) bool {
	return slices.ContainsFunc(m.locations(service, modelNodes[0]), func(at location) bool { return at.isLocal })
}

func (m *shareModel) noteRestored(c volumetest.RestoreCall, at location) {
	m.noteCurrent(at)
	version := versionIn(at.dir)
	m.isEmptied[at] = at.name == inboxLocation && version == 0
	isOnPurpose := c.Printed.IsZero() || c.Suspect
	if isOnPurpose && version > 0 && m.isOutdated(at) { // the older data is now the newest
		m.writeVersion(at)
	}
}

// mayFail allows a typed command to keep doubted data, and to name a time whose backups have expired.
func (m *shareModel) mayFail(c volumetest.RestoreCall, err error, candidates []trueCopy) bool {
	if !c.Printed.IsZero() { // the command for a skipped backup has the mounts of the typed one
		return c.Suspect && len(c.Mounts) > 0 && errors.Is(err, volumerestore.ErrDoubtRemains)
	}
	if errors.Is(err, volumerestore.ErrDoubtRemains) {
		return len(m.doubtedBy) > 0 || slices.ContainsFunc(m.inUse(c.Service), m.hasLoss)
	}
	hasExpired := func(at location) bool {
		return !slices.ContainsFunc(candidates, func(one trueCopy) bool { return one.name == at.name && one.backup.Service == c.Service })
	}
	return !c.At.IsZero() && slices.ContainsFunc(m.locations(c.Service, modelNodes[0]), hasExpired)
}

// covered returns what a command must replace, and with which copy. The spec decides that. The steps supply only the nodes of
// local data and the names of the backups.
func (m *shareModel) covered(c volumetest.RestoreCall, steps []*volumerestore.Step, before map[location]files) map[location]trueCopy {
	all := map[location]trueCopy{}
	movesData := m.hasLocalData(c.Service) && slices.ContainsFunc(steps, func(s *volumerestore.Step) bool { return s.Backup.NodeID != s.Hostname })
	for _, mount := range m.Spec(c.Service).Mounts {
		d := volumetest.DataOf(mount, 1)
		for at, names := range m.namedSources(d, steps) {
			if !m.covers(c, mount, len(before[at]) == 0, movesData && !at.isLocal) {
				continue
			}
			for _, name := range names { // one step is enough for a share
				if source := m.copyIn(name, at.name); source.backup != nil {
					all[at] = source
				}
			}
			if all[at].backup == nil {
				m.Errorf("choice: `%s` covers %s, but names no backup that has it: %v", c.Line, at.name, names)
			}
		}
	}
	return all
}

// namedSources returns the backups that the steps name for each location of some data. It has a location even without a step.
func (m *shareModel) namedSources(d workload.Data, steps []*volumerestore.Step) map[location][]string {
	if len(steps) == 0 {
		return map[location][]string{m.locate(d, modelNodes[0]): nil}
	}
	names := map[location][]string{}
	for _, step := range steps {
		at := m.locate(d, step.Hostname)
		names[at] = append(names[at], cmp.Or(step.Sources[d.String()], step.Backup.Name()))
	}
	return names
}

func (m *shareModel) covers(c volumetest.RestoreCall, mount workload.Mount, isEmpty, isShareAfterMove bool) bool {
	switch {
	case len(c.Mounts) > 0:
		return slices.Contains(c.Mounts, mount.Target)
	case isEmpty:
		return true
	case mount.ReadOnly: // the first service writes it
		return len(m.Spec(c.Service).Mounts) == 1
	}
	return !isShareAfterMove
}

// candidatesFor returns the good copies in the store that a command may use. A printed command must lead to the newest ones
// of the time when it was printed.
func (m *shareModel) candidatesFor(c volumetest.RestoreCall) (all []trueCopy) {
	stored := m.Backups("")
	limit := cmp.Or(c.Printed, c.At, time.Now())
	constraints := m.Spec(c.Service).Constraints
	for _, one := range m.copies {
		b := one.backup
		isStored := slices.ContainsFunc(stored, func(other *volumes.Backup) bool { return other.Name() == b.Name() })
		maySupply := b.Service == c.Service || len(constraints) == 0 || slices.Contains(constraints, "node.hostname=="+b.NodeID)
		isChosen := !b.Finished.After(limit) && cmp.Or(c.From, b.NodeID) == b.NodeID
		if one.isGood && !one.isLost() && isStored && maySupply && isChosen {
			all = append(all, one)
		}
	}
	return all
}

func (m *shareModel) checkChoice(c volumetest.RestoreCall, source trueCopy, candidates []trueCopy) {
	isAfter := func(limit time.Time) bool { return !limit.IsZero() && source.backup.Finished.After(limit) }
	better, hasBetter := find.First(candidates, source.isWorseThan)
	var reason string
	switch {
	case isAfter(c.At):
		reason = "is newer than --at"
	case isAfter(c.Printed):
		reason = "is newer than the command"
	case !source.isComplete() && c.Service != m.excluder:
		reason = "excludes files that the service wants"
	case c.Suspect:
	case !source.isGood:
		reason = "is suspect"
	case hasBetter:
		reason = "is older or less complete than " + better.backup.Name()
	}
	if reason != "" {
		m.Errorf("choice: `%s` takes %s from %s, which %s", c.Line, source.name, source.backup.Name(), reason)
	}
}

func (c trueCopy) isWorseThan(other trueCopy) bool {
	switch {
	case other.name != c.name, other.isIdle && other.dir != c.dir:
		return false
	case other.isComplete() != c.isComplete():
		return other.isComplete()
	}
	return other.backup.Started.After(c.backup.Started) && !maps.Equal(other.files, c.files)
}

// matches allows an excluded file with the right bytes, because one transfer may serve several services.
func (c trueCopy) matches(got files) bool {
	want := maps.Clone(c.files)
	if _, found := got[photoFile]; !found && !c.isComplete() {
		delete(want, photoFile)
	}
	return maps.Equal(want, got)
}

func (m *shareModel) checkUntouched(c volumetest.RestoreCall, before map[location]files) {
	for at, want := range before {
		if got := filesIn(m.world, at.dir); !maps.Equal(want, got) {
			m.Errorf("untouched: `%s` has changed %s from %v to %v", c.Line, at.name, brief(want), brief(got))
		}
	}
}

// allFiles reads the mounts of all services on all nodes.
func (m *shareModel) allFiles() map[location]files {
	all := map[location]files{}
	for _, service := range m.names {
		for _, nodeID := range modelNodes {
			for _, at := range m.locations(service, nodeID) {
				all[at] = filesIn(m.world, at.dir)
			}
		}
	}
	return all
}

// brief removes the padding for a message.
func brief(all files) files {
	short := files{}
	for name, text := range all {
		short[name] = strings.TrimSpace(text)
	}
	return short
}
