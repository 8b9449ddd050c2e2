package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// claim is a place with the step that fills it.
type claim struct {
	workload.Place
	step *Step
}

// divide gives each place to one step. A step leaves the places of other steps alone, also inside its own.
// It divides either the shared mounts of all nodes, or the other mounts of one node. Earlier runs have restored taken.
func divide(steps []*Step, taken workload.Places, shared bool) {
	claims, covered := dropSuperseded(chooseOwners(steps, taken, shared))
	for _, at := range taken {
		claims = append(claims, claim{Place: at})
	}
	for _, step := range steps {
		var all, others workload.Places
		for _, c := range claims {
			all = append(all, c.Place)
			if c.step != step {
				others = append(others, c.Place)
			}
		}
		for _, m := range step.mountsWhere(ownedBy(thisStep)) {
			at := step.place(m.Data)
			isTaken := slices.ContainsFunc(others, at.Is) || slices.ContainsFunc(covered, at.Is)
			comesWithParent := m.Uncovered && all.Contain(at)
			if m.Shared == shared && (isTaken || comesWithParent) {
				m.owner = otherStep
			}
		}
		for _, dl := range step.downloads {
			dl.keepOutOf(others)
		}
	}
}

// keepOutOf keeps the node from writing to the places of other steps.
func (dl *download) keepOutOf(others workload.Places) {
	for _, at := range others {
		if at.Path != "" {
			dl.request.Except = append(dl.request.Except, workload.Data{Kind: workload.Bind, Source: at.Path})
		}
	}
	slices.SortFunc(dl.request.Except, func(a, b workload.Data) int { return cmp.Compare(a.Source, b.Source) })
}

// chooseOwners prefers the step that loads a dump into a place, and then the one with the best copy.
func chooseOwners(steps []*Step, taken workload.Places, shared bool) (claims []claim) {
	type offer struct {
		claim
		source volumes.DataCopy
	}
	var offers, best []offer
	for _, step := range steps {
		for _, m := range step.mountsWhere(isRequested) {
			if at := step.place(m.Data); m.Shared == shared && !slices.ContainsFunc(taken, at.Is) {
				offers = append(offers, offer{claim{at, step}, m.source.backup.CopyOf(m.Data)})
			}
		}
	}
	replaces := func(o, old offer) bool {
		haveSameFiles := len(o.source.Lacks(old.source))+len(old.source.Lacks(o.source)) == 0
		if haveSameFiles && o.step.service.Finished != old.step.service.Finished { // only a hold lets an interrupted restore continue
			return old.step.service.Finished
		}
		return o.step.loads(o.Data) || (!old.step.loads(old.Data) && !old.source.IsBetterThan(o.source))
	}
	slices.SortStableFunc(offers, func(a, b offer) int { return a.source.Backup.Started.Compare(b.source.Backup.Started) })
	for _, o := range offers {
		if i := slices.IndexFunc(best, func(old offer) bool { return old.Is(o.Place) }); i < 0 {
			best = append(best, o)
		} else if replaces(o, best[i]) {
			best[i] = o
		}
	}
	for _, o := range best {
		claims = append(claims, o.claim)
	}
	return claims
}

// dropSuperseded separates the paths that come with a newer copy of the nearest path above them.
func dropSuperseded(claims []claim) (kept []claim, dropped workload.Places) {
	slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Compare(a.Path, b.Path) })
	for _, c := range claims {
		nearest, isInside := find.First(kept, func(above claim) bool { return above.Contains(c.Place) })
		if isInside && nearest.step.supersedes(nearest.Data, c.step, c.Data) {
			c.step.noteSuperseded(c.Data, nearest.step)
			dropped = append(dropped, c.Place)
		} else {
			kept = slices.Insert(kept, 0, c)
		}
	}
	return kept, dropped
}

// supersedes reports whether the copy of outer in s replaces the older copy of d, a path inside outer, in the step
// inner. The mounts of a database stay together while their service gets backups. So do the mounts of any other
// point-in-time copy, unless s is from a later run.
func (s *Step) supersedes(outer workload.Data, inner *Step, d workload.Data) bool {
	if s == inner || outer == d || s.loads(outer) || inner.loads(d) || !s.Backup.Started.After(inner.Backup.Finished) {
		return false
	}
	p, _ := s.Backup.Part(outer)
	hasDatabase := slices.ContainsFunc(inner.Backup.Parts, func(own volumes.Part) bool { return own.Database != "" })
	mustMatch := hasDatabase || (inner.Backup.Instant && s.Backup.Run == inner.Backup.Run)
	if mustMatch && (inner.service.Requested() || p.LiveDatabase) {
		return false
	}
	return s.Backup.HasWhole(p, d) && len(s.Backup.CopyOf(outer).Lacks(inner.Backup.CopyOf(d))) == 0
}

func (s *Step) noteSuperseded(d workload.Data, newer *Step) {
	text := fmt.Sprintf("The %s comes from the newer backup of %s.", d, describeTarget(newer.service))
	if !slices.Contains(s.Superseded, text) {
		s.Superseded = append(s.Superseded, text)
	}
}

// reclaimKept takes back the delegated mounts that no other step will fill, because existing data is in its way.
func (s *Step) reclaimKept(all []*Step) (found bool) {
	isKept := func(m *mountPlan) bool {
		at := s.place(m.Data)
		willFill := func(other *Step) bool { return slices.ContainsFunc(other.places(other.writes()...), at.Is) }
		keeps := func(other *Step) bool {
			if other.places(other.dataWhere(ownedBy(spared))...).Contain(at) {
				return true
			}
			return other.hasFound(at) && !other.places(other.writes()...).Contain(at)
		}
		others := s.neighbors(m, all)
		return !slices.ContainsFunc(others, willFill) && slices.ContainsFunc(others, keeps)
	}
	kept := s.mountsWhere(ownedBy(otherStep), isKept)
	for _, m := range kept {
		m.owner = thisStep
	}
	others := s.mountsWhere(func(m *mountPlan) bool { return !slices.Contains(kept, m) })
	s.mounts = slices.Concat(others, kept) // tokens have them in this order
	return len(kept) > 0
}
