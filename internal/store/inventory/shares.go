package inventory

import (
	"cmp"
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// shareHistory describes the backups of one volume or path on a share, whichever node has made them.
type shareHistory struct {
	// backups has the newest first, and is not empty.
	backups []*volumes.Backup
	// good is the newest one in which this data is not in doubt, or nil.
	good *volumes.Backup
	// isRestored means that a restore has replaced the data since the newest one.
	isRestored bool
}

// withRecordedShares adds the shares that only the records show, as after an upgrade. all has the newest first.
func withRecordedShares(model *workload.Model, all []*volumes.Backup) *workload.Model {
	policy := model.Policy()
	isDecided := map[workload.Data]bool{}
	for _, note := range policy.Runs.Shared {
		isDecided[note.Data] = true
	}
	for _, b := range all {
		for _, p := range b.Parts {
			if isDecided[p.Data] || !model.HasService(b.Service) || !b.WasUsed() {
				continue
			}
			isDecided[p.Data] = true
			if p.Shared && !model.IsShared(b.Service, p.Data) {
				policy.Runs.NoteShared(workload.SharedData{Data: p.Data, Share: path.Clean(p.Source)})
			}
		}
	}
	return model.WithPolicy(policy)
}

// BelongsToShare reports whether a task of the service finds the same data on each node.
func (x *Inventory) BelongsToShare(s *Service, d workload.Data) bool {
	m := s.MountOf(d)
	if m.Source == "" || x.Model.ShareOf(s.Service, d) == "" {
		return false
	}
	return !slices.Contains(x.Model.TiedData(s.Name), workload.Data{Kind: m.Type, Source: m.Source})
}

// SharedBackup returns the newest backup with a good copy of data on a share, or nil. It may belong to another
// service, and its other parts may be suspect.
func (s *Service) SharedBackup(d workload.Data) *volumes.Backup {
	if h := s.shares[d]; h != nil {
		return h.good
	}
	return nil
}

// addShares finds the backups of the shared data of each service. all has the newest first.
func (x *Inventory) addShares(all []*volumes.Backup) {
	byData := map[workload.Data][]*volumes.Backup{}
	for _, b := range all {
		for _, p := range b.Parts {
			if p.Shared {
				byData[p.Data] = append(byData[p.Data], b)
			}
		}
	}
	for d, backups := range byData {
		for _, s := range x.Services {
			if !x.BelongsToShare(s, d) {
				continue
			}
			if usable := x.usableBackups(s, d, backups); len(usable) > 0 {
				good := newestGood(usable, d)
				s.shares[d] = &shareHistory{usable, good, s.wasReplacedSince("", good.CopyOf(d), usable[0].Started)}
			}
		}
	}
}

// usableBackups returns those backups of shared data that count for a service. Within a run, its own ones win.
func (x *Inventory) usableBackups(s *Service, d workload.Data, all []*volumes.Backup) []*volumes.Backup {
	own := slices.DeleteFunc(slices.Clone(all), func(b *volumes.Backup) bool { return b.Service != s.Name || x.isForeign(s, b) })
	if s.Policy == nil || s.Policy.Method == workload.Dump || len(s.Policy.Choose([]workload.Data{d})) == 0 {
		return own
	}
	if p, _ := cmp.Or(own...).Part(d); p.Ambiguous {
		return own
	}
	return slices.DeleteFunc(slices.Clone(all), func(b *volumes.Backup) bool {
		other := x.Service(b.Service)
		switch {
		case other == s:
			return !slices.Contains(own, b)
		case b.Dump != "", slices.ContainsFunc(own, func(o *volumes.Backup) bool { return isSameRun(o, b) }):
			return true
		case x.namesAsLastGood(s, b, d): // even if its service has been removed or changed since
			return false
		case newestGood(own, d) != nil && !s.CopiesLike(other, d):
			return true
		}
		if home := x.homeOf(b); !home.Awaited {
			return !x.MaySupply(s, workload.Node{ID: home.NodeID, Hostname: home.Hostname})
		}
		return len(own) > 0 && s.isStricterThan(other) // the labels of a lost node are unknown
	})
}

func isSameRun(a, b *volumes.Backup) bool { return a.Run != "" && a.Run == b.Run }

// CopiesLike reports whether the backups of two services treat d alike. other may be nil.
func (s *Service) CopiesLike(other *Service, d workload.Data) bool {
	if other == nil || other.Policy == nil || s.Policy == nil || s.Policy.Method == workload.Dump {
		return false
	}
	a, b := s.Policy, other.Policy
	comparesAlike := s.compares(s.partFor(d)) == other.compares(other.partFor(d))
	return a.Method == b.Method && a.Automatic == b.Automatic && comparesAlike && slices.Equal(a.ExcludeFiles, b.ExcludeFiles)
}

func (s *Service) partFor(d workload.Data) volumes.Part {
	return volumes.Part{Data: d, Target: path.Clean(s.MountOf(d).Target)}
}

// isStricterThan reports whether s has a constraint that the other service lacks, apart from its hold.
func (s *Service) isStricterThan(other *Service) bool {
	spec := s.Service
	spec.Unpin()
	return slices.ContainsFunc(spec.Constraints, func(c string) bool { return !slices.Contains(other.Constraints, c) })
}

// newestGood takes the newest first. It returns nil if none has a good copy of d.
func newestGood(backups []*volumes.Backup, d workload.Data) *volumes.Backup {
	for _, b := range backups {
		if p, _ := b.Part(d); p.Shared && b.HasGood(d) {
			return b
		}
	}
	return nil
}

// rejudgeFailovers replaces the records that an earlier release has called suspect only for a move. Releases up to 123fe1a0
// took a failover on a share for one, and did not compare the data. all has the newest first.
func rejudgeFailovers(all []*volumes.Backup) {
	for i, b := range slices.Backward(all) {
		if !b.HasOnlySentences() || !b.HasOnly(volumes.Moved) {
			continue
		}
		hasLocalData := slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return !p.Shared })
		var doubts []volumes.Doubt
		for _, p := range b.Parts {
			good := newestGood(all[i+1:], p.Data)
			switch {
			case !p.Shared, good == nil && !hasLocalData:
				doubts = append(doubts, volumes.Doubt{Kind: volumes.Moved, Data: p.Data, Text: b.Suspect[0]})
			case good != nil && shrunk(good, b, p) != "":
				doubts = append(doubts, volumes.Doubt{Kind: volumes.Shrunk, Data: p.Data, Text: shrunk(good, b, p)})
			}
		}
		all[i] = b.WithDoubts(doubts)
	}
}

func (s *Service) aboutShares(all []volumes.Doubt) (doubts []volumes.Doubt) {
	for _, doubt := range all {
		if s.shares[doubt.Data] != nil {
			doubts = append(doubts, doubt)
		}
	}
	return doubts
}

// NoteLastGood sets LastGood in a new backup that has been compared.
func (s *Service) NoteLastGood(b *volumes.Backup) {
	for d, h := range s.shares {
		if h.good != nil && !b.HasGood(d) {
			b.LastGood = append(b.LastGood, volumes.CopyName{Data: d, Backup: h.good.Name()})
		}
	}
	slices.SortFunc(b.LastGood, func(a, b volumes.CopyName) int { return cmp.Compare(a.Source, b.Source) })
}

// namesAsLastGood reports whether one of the newest backups of a service refers to the copy of d in b.
func (x *Inventory) namesAsLastGood(s *Service, b *volumes.Backup, d workload.Data) bool {
	named := volumes.CopyName{Data: d, Backup: b.Name()}
	return slices.ContainsFunc(x.newest[s.Name], func(own *volumes.Backup) bool { return slices.Contains(own.LastGood, named) })
}

// isLeftToShare reports whether a new backup of an item lacks data whose history belongs to a share. Another node copies it, or the
// share is unavailable. Neither is a reason to doubt the other parts.
func (s *Service) isLeftToShare(it *Item, b *volumes.Backup, d workload.Data) bool {
	isOmitted := !b.Covers(d) && slices.ContainsFunc(b.Omitted, func(o volumes.Omission) bool { return o.Data == d && o.Unavailable })
	return s.shares[d] != nil && (isOmitted || !slices.Contains(it.Data, d) || slices.Contains(b.Excluded, d))
}

// addBorrowed gives a stopped service the shared data that only the backups of another service have.
func (x *Inventory) addBorrowed(s *Service) {
	for _, d := range s.LocalData() {
		h := s.shares[d]
		if h == nil || len(s.Homes) > 0 || slices.ContainsFunc(s.Items, func(it *Item) bool { return slices.Contains(it.Data, d) }) {
			continue
		}
		if len(s.Items) == 0 {
			s.Items = []*Item{{Home: x.homeOf(h.backups[0])}}
		}
		s.Items[0].add(d)
	}
}

// followShare gives an item that has only shared data the newest backups of any node.
func (x *Inventory) followShare(s *Service, it *Item) {
	data := it.Data
	if s.Requested() {
		data = s.Wanted(it)
	}
	if slices.ContainsFunc(data, func(d workload.Data) bool { return !x.BelongsToShare(s, d) }) {
		return
	}
	newest := s.chooseShared(it, data, func(*volumes.Backup) bool { return true })
	if newest == nil {
		return
	}
	it.isOnShare = true
	it.Backup = s.viewOf(newest)
	it.Good = it.Backup
	if len(it.Backup.Suspect) > 0 {
		good := s.chooseShared(it, data, func(b *volumes.Backup) bool { return len(s.viewOf(b).Suspect) == 0 })
		it.Good = s.viewOf(cmp.Or(good, x.LastGood(newest)))
	}
}

// chooseShared returns one of the newest fitting backups of the data, or nil. It prefers one of the service itself.
func (s *Service) chooseShared(it *Item, data []workload.Data, fits func(*volumes.Backup) bool) *volumes.Backup {
	var candidates []*volumes.Backup
	for _, d := range data {
		h := cmp.Or(s.shares[d], &shareHistory{})
		first := slices.IndexFunc(h.backups, fits)
		if first < 0 {
			continue
		}
		// Two nodes copy it in one run only if they have mounted it from different sources.
		here := slices.IndexFunc(h.backups, func(b *volumes.Backup) bool {
			return b.NodeID == it.NodeID && isSameRun(b, h.backups[first]) && fits(b)
		})
		candidates = append(candidates, h.backups[max(first, here)])
	}
	if len(candidates) == 0 {
		return nil
	}
	candidates = volumes.NewestFirst(candidates)
	own := slices.IndexFunc(candidates, func(b *volumes.Backup) bool { return b.Service == s.Name })
	return candidates[max(own, 0)]
}

// viewOf reduces the backup of another service to the shared data of s. b may be nil.
func (s *Service) viewOf(b *volumes.Backup) *volumes.Backup {
	if b == nil || b.Service == s.Name {
		return b
	}
	view := *b
	view.Parts = nil
	view.Bytes = 0
	view.Image = nil
	var doubts []volumes.Doubt
	for _, p := range b.Parts {
		if s.shares[p.Data] != nil {
			p.Target = s.partFor(p.Data).Target
			view.Parts = append(view.Parts, p)
			view.Bytes += p.Size
			doubts = append(doubts, b.DoubtsAbout(p.Data)...)
		}
	}
	if !slices.ContainsFunc(view.Parts, func(p volumes.Part) bool { return p.LiveDatabase }) {
		view.Unsafe = nil
		view.NotInstant = ""
	}
	return view.WithDoubts(doubts)
}

// needsForShare reports whether the backups of b's service on b's node belong to the history of shared data.
func (x *Inventory) needsForShare(b *volumes.Backup) bool {
	isSame := func(other *volumes.Backup) bool {
		return other.Service == b.Service && other.NodeID == b.NodeID
	}
	for _, s := range x.Services {
		for _, h := range s.shares {
			if s.Requested() && slices.ContainsFunc(h.backups, isSame) {
				return true
			}
		}
	}
	return false
}
