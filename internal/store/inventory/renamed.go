package inventory

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// SuccessorOf returns the data that the service now mounts in place of a part of its backup b.
func (s *Service) SuccessorOf(b *volumes.Backup, p volumes.Part) (d workload.Data, exists bool) {
	if b.Service != s.Name || p.Target == "" || s.MountOf(p.Data).Source != "" {
		return d, false
	}
	for _, d := range s.LocalData() {
		isTemplate := strings.Contains(d.Source, "{{")
		if !isTemplate && !b.Covers(d) && slices.Contains(s.Targets(d), path.Clean(p.Target)) {
			return d, true
		}
	}
	return d, false
}

// HasCopyByOthers reports whether another service has a good copy of files in d, from the node of b or from a share.
func (s *Service) HasCopyByOthers(b *volumes.Backup, d workload.Data) bool {
	isCopy := func(other *volumes.Backup) bool {
		c := other.CopyOf(d)
		isSameData := other.NodeID == b.NodeID || other.Hostname == b.Hostname || c.Shared
		return isSameData && c.Files > 0 && other.HasGood(d)
	}
	for name, backups := range s.inventory.newest {
		if name != s.Name && slices.ContainsFunc(backups, isCopy) {
			return true
		}
	}
	return false
}

// AsMounted returns a backup whose parts have the names that the service now uses for them. That is a guess, so it is never
// made for data that another service has backed up. b may be nil.
func (s *Service) AsMounted(b *volumes.Backup) *volumes.Backup {
	if b == nil {
		return nil
	}
	for i, p := range b.Parts {
		if d, exists := s.SuccessorOf(b, p); exists && !s.HasCopyByOthers(b, d) {
			renamed := *b
			renamed.Parts = slices.Clone(b.Parts)
			renamed.Parts[i].Data = d
			b = &renamed
		}
	}
	return b
}

// isRemounted reports whether a doubt was only about which data the service mounts, and that has changed again. The next
// backup is then compared with the last good one afresh.
func (s *Service) isRemounted(it *Item, doubt volumes.Doubt) bool {
	if doubt.Kind != volumes.Replaced || it.Good == nil || it.Backup.HasOnlySentences() {
		return false
	}
	isMounted := func(p volumes.Part) bool { return s.MountOf(p.Data).Source != "" }
	if p, isNew := it.Backup.Part(doubt.Data); isNew && !it.Good.Covers(doubt.Data) {
		return slices.ContainsFunc(it.Good.Parts, func(old volumes.Part) bool { return old.Target == p.Target && isMounted(old) })
	}

	wasOmitted := slices.ContainsFunc(it.Backup.Omitted, func(o volumes.Omission) bool { return o.Data == doubt.Data })
	return !it.Backup.Covers(doubt.Data) && !wasOmitted && slices.Contains(it.InUse, doubt.Data)
}

// RemountRemedy returns the advice to mount the old data again, which may be newer than its backup. It is empty unless that
// ends all doubts about an item.
func (x *Inventory) RemountRemedy(s *Service, it *Item) remedy.Remedy {
	update := remedy.Cmd("docker service update")
	var old []workload.Data
	for _, doubt := range s.DoubtsAfter(it) {
		m := s.MountOf(doubt.Data)
		if doubt.Earlier.Source == "" || m.Source == "" || strings.ContainsAny(doubt.Earlier.Source+m.Target+m.Subpath, `,"`) {
			return nil
		}
		value := fmt.Sprintf("type=%s,src=%s,dst=%s", doubt.Earlier.Kind, doubt.Earlier.Source, m.Target)
		if m.ReadOnly {
			value += ",readonly"
		}
		if m.Subpath != "" {
			value += ",volume-subpath=" + m.Subpath
		}
		update = update.With("--mount-add", value)
		old = append(old, doubt.Earlier)
	}
	if len(old) == 0 {
		return nil
	}
	update = update.With(x.Model.PinArgs(s.Name)...).With(s.Name) // the update replaces the task
	return remedy.Say("If data is lost, return to the old %s, which %s still had at that backup: %s", ListData(old), it.Hostname, update).
		Then(backUp(s.Name)).
		Say("Correct the stack file too")
}
