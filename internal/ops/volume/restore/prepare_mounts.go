package restore

import (
	"cmp"
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// The options and the specs of the services decide which mounts a restore covers. The contents of the mounts never do.

// limitToMounts leaves out what the option Mounts does not name.
func (p *preparation) limitToMounts(step *Step, all []*Step) error {
	if len(p.Mounts) == 0 || p.IntoVolume != "" || step.isNested {
		return nil
	}
	s := step.service
	data := slices.DeleteFunc(step.data(all), func(d workload.Data) bool { return !p.sourceOf(step, d, all).backup.Covers(d) })
	var chosen []workload.Data
	for _, name := range p.Mounts {
		named := dataNamed(s, data, name)
		if len(named) == 0 {
			return host.Usagef("--mount %q: the service has no such mount with a backup. Choose among %s", name, words.List(s.Targets(data...)))
		}
		chosen = append(chosen, named...)
	}
	step.leaveOut(step.outside(chosen, step.data(all)))

	for _, d := range step.dataWhere(ownedBy(leftOut)) {
		left, isCovered := step.Backup.Part(d)
		splits := func(other workload.Data) bool {
			part, _ := step.Backup.Part(other)
			return part.IsOneDatabaseWith(left) || (isCovered && step.loads(d) && step.loads(other))
		}
		flag := "--mount " + sanitize.ShellWord(cmp.Or(s.Targets(d)...))
		if other, found := find.First(chosen, splits); found {
			return host.Usagef("%s and %s belong to one database, which must be restored as a whole: add %s", other, d, flag)
		}
		if isCovered && step.isHalfRestored(d) {
			return host.Usagef("an earlier restore of %s has not finished: add %s", d, flag)
		}
	}
	return nil
}

// dataNamed prefers a path in the container to the same path on the host.
func dataNamed(s *inventory.Service, all []workload.Data, name string) []workload.Data {
	name = path.Clean(name)
	byTarget := slices.DeleteFunc(slices.Clone(all), func(d workload.Data) bool {
		return !slices.ContainsFunc(s.MountsOf(d), func(m workload.Mount) bool { return path.Clean(m.Target) == name })
	})
	if len(byTarget) > 0 {
		return byTarget
	}
	return slices.DeleteFunc(slices.Clone(all), func(d workload.Data) bool { return path.Clean(d.Source) != name })
}

// outside returns the data that stays as it is if other data is replaced. A path goes with the directory above it.
func (s *Step) outside(replaced, all []workload.Data) []workload.Data {
	return slices.DeleteFunc(slices.Clone(all), func(d workload.Data) bool {
		at := s.place(d)
		return slices.ContainsFunc(s.places(replaced...), func(above workload.Place) bool { return above.IsShared == at.IsShared && above.Contains(at) })
	})
}

// isHalfRestored reports whether the hold of the service shows an unfinished restore of d on the node of the step.
func (s *Step) isHalfRestored(d workload.Data) bool {
	hold, _ := s.service.Hold()
	begun, isBegun := find.First(hold.Restoring, func(old workload.Restoring) bool { return old.To == s.node.ID })
	isUnknown := begun.OnlyLost && hold.Mounts[s.node.ID] == nil
	return isBegun && !isUnknown && s.isChosenIn(hold, d)
}

func (s *Step) isChosenIn(hold workload.Hold, d workload.Data) bool {
	targets, isLimited := hold.Mounts[s.node.ID]
	return !isLimited || slices.Contains(targets, cmp.Or(s.service.Targets(d)...))
}

// findExempt returns the data that the option KeepOld does not replace.
func (p *preparation) findExempt(step *Step, all []*Step) []workload.Data {
	data := step.data(all)
	switch {
	case len(p.Mounts) > 0, step.isNested:
		return nil
	case step.restoring.OnlyLost:
		return data
	case p.isRecovery:
		return step.dataWhere(isOnShare)
	case p.isTrial:
		return nil
	}
	home := workload.Home{NodeID: step.node.ID, Hostname: step.Hostname, Data: data}
	b := *step.Backup
	if step.names != nil { // it does not follow a move
		b.NodeID = home.NodeID
	}
	exempt := step.outside(p.Inventory.ReplacedByDefault(step.service, home, &b), data)
	hold, _ := step.service.Hold()
	return slices.DeleteFunc(exempt, func(d workload.Data) bool {
		isOtherReplica := !b.Covers(d) && !step.mount(d).Shared
		return isOtherReplica || (hold.Mounts[step.node.ID] != nil && step.isHalfRestored(d))
	})
}

// spareSharesEverywhere keeps a share for all replicas of a service if one of them comes onto another node.
func spareSharesEverywhere(steps []*Step) {
	for _, step := range steps {
		for _, m := range step.mountsWhere(isOnShare) {
			m.isExempt = slices.ContainsFunc(steps, func(other *Step) bool { return other.service == step.service && other.mount(m.Data).isExempt })
		}
	}
}
