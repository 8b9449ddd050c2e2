package volume

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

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
	m.takeSkipped(m.runRestore(m.parseRestore(line)))
}

// restoreAfterEmptyInbox makes a restore skip the backup that has the newest data.
func (m *shareModel) restoreAfterEmptyInbox() {
	m.Log("write, and empty inbox")
	m.writeToIntact()
	m.emptyInbox()
	m.backUpService(m.consumer)
	m.typeRestore(m.spec(m.consumer))
}

var suspectCommand = regexp.MustCompile("`(swarmdr volume restore [^`]*--suspect[^`]*)`")

// takeSkipped runs the command for a skipped backup that lacks only the files of the inbox. An agent makes a backup first.
func (m *shareModel) takeSkipped(steps []*Step) {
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
	c := m.parseRestore(match[1])
	c.printed = time.Now()
	m.backUpService(c.service)
	m.Logf("$ %s", c.line)
	for _, step := range m.runRestore(c) {
		if step.Backup.Name() != skipped.Name() {
			m.Errorf("choice: `%s` was printed for %s, but has restored %s", c.line, skipped.Name(), step.Backup.Name())
		}
	}
}

// runRestore has the fifth rule: each mount that a command covers equals the named backup afterwards, and all other data is
// untouched. It returns no steps after a failure.
func (m *shareModel) runRestore(c restoreCall) []*Step {
	m.hint = "" // the operator does not follow it a second time
	before := m.allFiles()
	candidates := m.candidatesFor(c)
	plan, steps, err := m.planAndRestore(c.service, c.RestoreOptions)
	m.Logf("restore: %v: %v", steps, err)
	if err != nil && !m.mayFail(c, err, candidates) {
		m.Errorf("exit code: `%s` has failed: %v", c.line, err)
	}
	if err != nil && !errors.Is(err, ErrDoubtRemains) {
		m.checkUntouched(c, before)
		return nil
	}
	kept := maps.Clone(before)
	covered := m.covered(c, steps, before)
	m.checkReportedLosses(m.coveredScope(c.service, covered, before), plan)
	for at, source := range covered {
		delete(kept, at)
		m.checkChoice(c, source, candidates)
		if got := m.filesIn(at.dir); !source.matches(got) {
			m.Errorf("bytes: after `%s`, %s has %v, but %s has %v", c.line, at.name, brief(got), source.backup.Name(), brief(source.files))
		}
		m.noteRestored(c, at)
	}
	m.checkUntouched(c, kept)
	for _, at := range m.inUse(c.service) {
		if err == nil && m.doubtedBy[at] == c.service && versionIn(at.dir) == 0 && at.name != inboxLocation {
			m.Errorf("doubt: `%s` has succeeded, but has kept the lost and suspect data of %s", c.line, at.name)
		}
	}
	for _, t := range m.running(c.service) {
		isThere := slices.ContainsFunc(steps, func(s *Step) bool { return s.Hostname == t.NodeID })
		if !isThere && m.hasLocalData(c.service) {
			m.Errorf("bytes: after `%s`, the task runs on %s, which has got no data", c.line, t.NodeID)
		}
	}
	return steps
}

func (m *shareModel) hasLocalData(service string) bool {
	return slices.ContainsFunc(m.locations(service, modelNodes[0]), func(at location) bool { return at.isLocal })
}

func (m *shareModel) noteRestored(c restoreCall, at location) {
	m.noteCurrent(at)
	version := versionIn(at.dir)
	m.isEmptied[at] = at.name == inboxLocation && version == 0
	isOnPurpose := c.printed.IsZero() || c.Suspect
	if isOnPurpose && version > 0 && m.isOutdated(at) { // the older data is now the newest
		m.writeVersion(at)
	}
}

// mayFail allows a typed command to keep doubted data, and to name a time whose backups have expired.
func (m *shareModel) mayFail(c restoreCall, err error, candidates []trueCopy) bool {
	if !c.printed.IsZero() { // the command for a skipped backup has the mounts of the typed one
		return c.Suspect && len(c.Mounts) > 0 && errors.Is(err, ErrDoubtRemains)
	}
	if errors.Is(err, ErrDoubtRemains) {
		return len(m.doubtedBy) > 0 || slices.ContainsFunc(m.inUse(c.service), m.hasLoss)
	}
	hasExpired := func(at location) bool {
		return !slices.ContainsFunc(candidates, func(one trueCopy) bool { return one.name == at.name && one.backup.Service == c.service })
	}
	return !c.At.IsZero() && slices.ContainsFunc(m.locations(c.service, modelNodes[0]), hasExpired)
}

// covered returns what a command must replace, and with which copy. The spec decides that. The steps supply only the nodes of
// local data and the names of the backups.
func (m *shareModel) covered(c restoreCall, steps []*Step, before map[location]files) map[location]trueCopy {
	all := map[location]trueCopy{}
	movesData := m.hasLocalData(c.service) && slices.ContainsFunc(steps, func(s *Step) bool { return s.Backup.NodeID != s.Hostname })
	for _, mount := range m.spec(c.service).Mounts {
		d := dataOf(mount, 1)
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
				m.Errorf("choice: `%s` covers %s, but names no backup that has it: %v", c.line, at.name, names)
			}
		}
	}
	return all
}

// namedSources returns the backups that the steps name for each location of some data. It has a location even without a step.
func (m *shareModel) namedSources(d workload.Data, steps []*Step) map[location][]string {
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

func (m *shareModel) covers(c restoreCall, mount workload.Mount, isEmpty, isShareAfterMove bool) bool {
	switch {
	case len(c.Mounts) > 0:
		return slices.Contains(c.Mounts, mount.Target)
	case isEmpty:
		return true
	case mount.ReadOnly: // the first service writes it
		return len(m.spec(c.service).Mounts) == 1
	}
	return !isShareAfterMove
}

// candidatesFor returns the good copies in the store that a command may use. A printed command must lead to the newest ones
// of the time when it was printed.
func (m *shareModel) candidatesFor(c restoreCall) (all []trueCopy) {
	stored := m.backups("")
	limit := cmp.Or(c.printed, c.At, time.Now())
	constraints := m.spec(c.service).Constraints
	for _, one := range m.copies {
		b := one.backup
		isStored := slices.ContainsFunc(stored, func(other *volumes.Backup) bool { return other.Name() == b.Name() })
		maySupply := b.Service == c.service || len(constraints) == 0 || slices.Contains(constraints, "node.hostname=="+b.NodeID)
		isChosen := !b.Finished.After(limit) && cmp.Or(c.From, b.NodeID) == b.NodeID
		if one.isGood && !one.isLost() && isStored && maySupply && isChosen {
			all = append(all, one)
		}
	}
	return all
}

func (m *shareModel) checkChoice(c restoreCall, source trueCopy, candidates []trueCopy) {
	isAfter := func(limit time.Time) bool { return !limit.IsZero() && source.backup.Finished.After(limit) }
	better, hasBetter := find.First(candidates, source.isWorseThan)
	var reason string
	switch {
	case isAfter(c.At):
		reason = "is newer than --at"
	case isAfter(c.printed):
		reason = "is newer than the command"
	case !source.isComplete() && c.service != m.excluder:
		reason = "excludes files that the service wants"
	case c.Suspect:
	case !source.isGood:
		reason = "is suspect"
	case hasBetter:
		reason = "is older or less complete than " + better.backup.Name()
	}
	if reason != "" {
		m.Errorf("choice: `%s` takes %s from %s, which %s", c.line, source.name, source.backup.Name(), reason)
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

func (m *shareModel) checkUntouched(c restoreCall, before map[location]files) {
	for at, want := range before {
		if got := m.filesIn(at.dir); !maps.Equal(want, got) {
			m.Errorf("untouched: `%s` has changed %s from %v to %v", c.line, at.name, brief(want), brief(got))
		}
	}
}

// allFiles reads the mounts of all services on all nodes.
func (m *shareModel) allFiles() map[location]files {
	all := map[location]files{}
	for _, service := range m.names {
		for _, nodeID := range modelNodes {
			for _, at := range m.locations(service, nodeID) {
				all[at] = m.filesIn(at.dir)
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
