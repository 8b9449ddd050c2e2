// Package inventory decides where the data of a swarm is, and whether it is protected. It does no I/O: its inputs are
// the swarm's services and tasks, the records of package volumes, and the reports of the nodes.
//
// # Terms
//
//   - Data is a volume or a host path. It belongs to one node, unless it is on a share.
//   - A home is a node where a service has, or is expected to have, its data.
//   - An item is the data of one service on one node. Each item gets its own backups.
//   - A part is one volume or path in a backup. A copy of some data is a part that contains it, in the backup of any service.
//   - A doubt is a sign that data was lost before a backup. A backup with a doubt is suspect, and any other is good.
//   - The last good copy is the newest one without a doubt. New copies are compared with it.
//   - A service has moved if its data has come into use on another node. It has then left the data on the old node.
//   - A node may supply the data of a service if the service has run there, or may run there.
//   - A need is one thing that the recovery of a service requires. A verdict states whether all its needs are met.
//
// # Files
//
//	inventory.go, suppliers.go   which nodes have the data of a service, and which may supply it
//	shares.go                    which backups have the data on shares, which belongs to no node
//	coverage.go                  what the newest backups contain of that data
//	issue*.go                    what is wrong with that, for verdicts, findings and columns
//	compare*.go                  whether a new backup is suspect
//	doubts.go                    how long that suspicion lasts
//	renamed.go                   which data a service mounts in place of the data in a backup
//	copies.go                    which copy a restore takes of data that several services have
//	state.go                     whether the files on a node still match a backup
//	found.go                     whether the files on a new node are verified
//	open_mounts.go               what follows if the audit of a recovery could not verify them
//	last_good.go                 which backups of shares the retention must keep
//	moves.go                     whether a service has left its data, or has gone back to it
//	image_*.go                   which images need a backup, and which backup a node gets
//	verdict*.go                  whether a service would return after the loss of all hosts
//	advice*.go                   the commands that findings recommend
package inventory

import (
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// Inventory lists the local data of a swarm: each volume and host path on each node, with the services
// that use it. It combines the specs and the tasks, the earlier backups, and what Add reports from the
// nodes. It contains secrets.
type Inventory struct {
	// Services are ordered by name.
	Services []*Service
	Model    *workload.Model

	// newest has the result of volumes.Index.Newest by service, with the newest and undamaged backups first.
	newest map[string][]*volumes.Backup
	nodes  []workload.Node
	// records are those from which the inventory was built.
	records volumes.Records
}

// Service is a service with local data.
type Service struct {
	workload.DataService
	// Items are its Homes, followed by the other nodes that have its data.
	Items []*Item

	shares    map[workload.Data]*shareHistory
	inventory *Inventory
}

// Item is the data of one service on one node.
type Item struct {
	// Home.Data includes the data that no task uses at present, and InUse does not.
	workload.Home
	InUse []workload.Data
	// Backup is the newest backup. Good is the same, or the last good one if Backup is suspect. Both
	// may be nil. If all data is on shares, they may be from any node, and from another service.
	Backup, Good *volumes.Backup
	// Left is the last good backup of another node that had this data in use before it came into use here.
	Left *volumes.Backup

	superseded []workload.Data
	// isSettled means that a restore or a setting has resolved a move or a suspect backup, so that a new backup is due.
	isSettled bool
	// isOnShare means that Backup and Good were chosen among the backups of all nodes.
	isOnShare bool
}

// FromRecords builds the inventory by which the services of a swarm are judged.
func FromRecords(model *workload.Model, r volumes.Records) *Inventory {
	x := New(model, r.Newest)
	x.records = r
	return x
}

// WithModel returns the inventory of another model of the swarm, with the same backups.
func (x *Inventory) WithModel(model *workload.Model) *Inventory { return FromRecords(model, x.records) }

// New builds an inventory from any backups. newest is usually the result of volumes.Index.Newest, for one or more indexes.
func New(model *workload.Model, newest []*volumes.Backup) *Inventory {
	x := &Inventory{newest: map[string][]*volumes.Backup{}, nodes: model.Nodes(), records: volumes.Records{Newest: newest}}
	recorded := map[string]*workload.Recorded{}
	newest = volumes.NewestFirst(newest)
	rejudgeFailovers(newest)
	for _, b := range newest {
		x.newest[b.Service] = append(x.newest[b.Service], b)
		if recorded[b.Service] == nil {
			recorded[b.Service] = recordedSettings(b)
		}
	}
	x.Model = withRecordedShares(model, newest).WithRecorded(recorded)
	for _, d := range x.Model.DataServices() {
		x.Services = append(x.Services, &Service{DataService: d, shares: map[workload.Data]*shareHistory{}, inventory: x})
	}
	x.addShares(newest)
	for _, s := range x.Services {
		for _, home := range s.Homes {
			s.Items = append(s.Items, &Item{Home: home, InUse: slices.Clone(home.Data), Backup: x.forHome(s, home)})
		}
		x.addRecorded(s)
		x.addBorrowed(s)
		for _, it := range s.Items {
			x.followShare(s, it)
		}
	}
	return x
}

// Wanted returns the data of an item that its backup must contain.
func (s *Service) Wanted(it *Item) []workload.Data {
	switch s.Action {
	case workload.BackUp:
		return s.Policy.Choose(it.Data)
	case workload.Invalid:
		return it.Data
	default:
		return nil
	}
}

// encrypted stands for a command in Backup.Labels.
const encrypted = "(encrypted)"

// RecordedLabels returns the settings that a record stores, with a placeholder for each command of a dump.
func (s *Service) RecordedLabels() map[string]string {
	labels := maps.Clone(s.Settings)
	if s.Policy.Method == workload.Dump {
		labels[workload.DumpLabel], labels[workload.RestoreLabel] = encrypted, encrypted
	}
	return labels
}

func recordedSettings(b *volumes.Backup) *workload.Recorded {
	r := &workload.Recorded{Started: b.Started, Settings: labelsOf(b), ByPolicy: b.ByPolicy, PolicyLost: b.PolicyLost, ExcludeFiles: b.ExcludedFiles}
	for _, p := range b.Parts {
		r.Sources = append(r.Sources, p.Source)
	}
	for _, o := range b.Omitted {
		r.Sources = append(r.Sources, o.Source)
	}
	return r
}

// labelsOf returns the backup labels of the record. For a record from an earlier version, it infers them from the
// method.
func labelsOf(b *volumes.Backup) map[string]string {
	switch {
	case len(b.Labels) > 0:
		return b.Labels
	case b.Method == workload.Dump:
		return map[string]string{workload.DumpLabel: encrypted, workload.RestoreLabel: encrypted}
	case b.Method == workload.Pause:
		return map[string]string{workload.PauseLabel: "true"}
	}
	return map[string]string{workload.BackupLabel: "true"}
}

// forHome chooses the newest backup of a home, or returns nil. A host with a new node ID gets the backups of
// the node that it follows, unless they belong to another home.
func (x *Inventory) forHome(s *Service, home workload.Home) (found *volumes.Backup) {
	for _, b := range x.newest[s.Name] {
		switch {
		case b.NodeID == home.NodeID:
			return b
		case !x.follows(home, b), slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.NodeID == b.NodeID }):
		case found == nil:
			found = b
		}
	}
	return found
}

// follows reports whether a home has the host name of a backup's node, or has replaced that node.
func (x *Inventory) follows(home workload.Home, b *volumes.Backup) bool {
	n, _ := find.First(x.nodes, func(n workload.Node) bool { return n.ID == home.NodeID })
	n.Hostname = home.Hostname // a hold knows the name of a node that has left
	return n.Succeeds(b.NodeID, b.Hostname, successor.Any)
}

// LastGood returns b, or the backup that it was compared with if it is suspect. That may be nil.
func (x *Inventory) LastGood(b *volumes.Backup) *volumes.Backup {
	if b == nil || len(b.Suspect) == 0 {
		return b
	}
	return x.goodOn(b.Service, b.ComparedWith)
}

func (x *Inventory) goodOn(service, nodeID string) *volumes.Backup {
	for _, b := range x.newest[service] {
		if b.NodeID == nodeID && len(b.Suspect) == 0 {
			return b
		}
	}
	return nil
}

// Newest returns the newest backup of a service on each node, the newest first.
func (x *Inventory) Newest(service string) (all []*volumes.Backup) {
	for _, b := range x.newest[service] {
		if !slices.ContainsFunc(all, func(other *volumes.Backup) bool { return other.NodeID == b.NodeID }) {
			all = append(all, b)
		}
	}
	return all
}

// NewestGood is Newest for the backups that are not suspect.
func (x *Inventory) NewestGood(service string) (all []*volumes.Backup) {
	for _, b := range x.newest[service] {
		if b == x.goodOn(service, b.NodeID) {
			all = append(all, b)
		}
	}
	return all
}

// Record returns the backup with this name if it is among the newest ones, or nil.
func (x *Inventory) Record(name string) *volumes.Backup {
	service, _, _ := strings.Cut(name, "/")
	b, _ := find.First(x.newest[service], func(b *volumes.Backup) bool { return b.Name() == name })
	return b
}

// RecordedHomes returns the argument of workload.Model.ForRecovery.
func (x *Inventory) RecordedHomes() map[string][]workload.Home {
	all := map[string][]workload.Home{}
	for _, s := range x.Services {
		for _, b := range x.NewestGood(s.Name) {
			home := x.homeOf(b)
			for _, p := range b.Parts {
				if !p.Shared && b.WasUsed() && s.MountOf(p.Data).Source != "" && !x.IsSuperseded(s, b, p.Data) {
					home.Data = append(home.Data, p.Data)
				}
			}
			if len(home.Data) > 0 {
				all[s.Name] = append(all[s.Name], home)
			}
		}
	}
	return all
}

// addRecorded adds the data that backups know of, although no task uses it.
func (x *Inventory) addRecorded(s *Service) {
	for _, b := range x.Newest(s.Name) {
		it := s.itemWith(b)
		if it == nil && x.isForeign(s, b) {
			continue
		}
		if it == nil && !x.isReady(b.NodeID) && slices.ContainsFunc(s.Items, func(it *Item) bool { return x.follows(it.Home, b) }) {
			continue // the host has newer backups under another node ID
		}
		if it == nil {
			if it = (&Item{Home: x.homeOf(b), Backup: b}); it.Awaited && len(s.Homes) > 0 {
				continue // the host is lost, and the service runs elsewhere
			}
		}
		for _, p := range b.Parts {
			if p.Shared && s.shares[p.Data] != nil {
				if !slices.ContainsFunc(s.Items, func(other *Item) bool { return slices.Contains(other.Data, p.Data) }) {
					it.add(p.Data)
				}
			} else if x.IsSuperseded(s, b, p.Data) {
				it.superseded = append(it.superseded, p.Data)
			} else if s.MountOf(p.Data).Source != "" {
				it.add(p.Data)
			}
		}
		if len(s.Homes) == 0 && len(it.Data) > 0 {
			s.addExcluded(it, b)
		}
		if len(it.Data) > 0 && !slices.Contains(s.Items, it) {
			s.Items = append(s.Items, it)
		}
	}
	for _, it := range s.Items {
		it.Good = x.LastGood(it.Backup)
		it.Left = x.findLeft(s, it)
	}
}

// addExcluded is for a service without tasks, whose data only its backups show. The exclusion may have ended.
func (s *Service) addExcluded(it *Item, b *volumes.Backup) {
	for _, d := range b.Excluded {
		if s.MountOf(d).Source != "" && s.shares[d] == nil {
			it.add(d)
		}
	}
}

func (it *Item) add(d workload.Data) {
	if !slices.Contains(it.Data, d) {
		it.Data = append(slices.Clone(it.Data), d)
	}
}

func (s *Service) itemWith(b *volumes.Backup) *Item {
	for _, it := range s.Items {
		if it.NodeID == b.NodeID || (it.Backup != nil && it.Backup.NodeID == b.NodeID) {
			return it
		}
	}
	return nil
}

func hasNode(nodes []workload.Node, id string) bool {
	return slices.ContainsFunc(nodes, func(n workload.Node) bool { return n.ID == id })
}

func (x *Inventory) isReady(nodeID string) bool {
	return slices.ContainsFunc(x.nodes, func(n workload.Node) bool { return n.ID == nodeID && n.Ready })
}

// homeOf returns the node of a backup, which may have rejoined under another ID. It is Awaited if the
// node is gone.
func (x *Inventory) homeOf(b *volumes.Backup) workload.Home {
	home := workload.Home{NodeID: b.NodeID, Hostname: b.Hostname, Awaited: true}
	for _, n := range x.nodes {
		if own := (workload.Home{NodeID: n.ID, Hostname: n.Name()}); n.ID == b.NodeID || (n.Ready && x.IsPredecessor(b, own)) {
			home = own
		}
	}
	return home
}

// IsSuperseded reports whether d has come into use on another node since it was last used on the node of
// b, and has a good backup there. The old copy then keeps its backups, but gets no new ones.
func (x *Inventory) IsSuperseded(s *Service, b *volumes.Backup, d workload.Data) bool {
	if x.hasReturned(s, b, d) {
		return true
	}
	old, found := b.Usage(d)
	if found && !old.Idle && b.Finished.After(old.UsedUntil) { // two replicas are not backed up at the same instant
		old.UsedUntil = b.Finished
	}
	return !s.Global && slices.ContainsFunc(x.newest[s.Name], func(other *volumes.Backup) bool {
		p, _ := other.Usage(d)
		return other.NodeID != b.NodeID && len(other.Suspect) == 0 && p.UsedSince.After(old.UsedUntil) && (old.Idle || b.Run == "" || b.Run != other.Run)
	})
}

// findLeft returns the last good backup of the node that the service has moved away from, or nil.
func (x *Inventory) findLeft(s *Service, it *Item) (left *volumes.Backup) {
	for _, d := range it.InUse {
		own, found := it.Backup.Usage(d)
		if s.Global || s.shares[d] != nil || (found && !own.Idle) {
			continue
		}
		for _, b := range x.Newest(s.Name) {
			there := s.itemWith(b)
			other := x.LastGood(b)
			p, _ := b.Usage(d)
			isInUseThere := there != nil && slices.Contains(there.InUse, d)
			hasOtherBackup := other != nil && (other != it.Good || !showsMove(it.Backup))
			if there == it || isInUseThere || !hasOtherBackup || x.IsSuperseded(s, b, d) {
				continue
			}
			if p.UsedUntil.After(own.UsedUntil) {
				left = other
				own = p
			}
		}
	}
	return left
}

// Add records that a node has data of a service, unless the backups show that this copy is obsolete.
func (x *Inventory) Add(s *Service, n workload.Node, d workload.Data) {
	i := slices.IndexFunc(s.Items, func(it *Item) bool { return it.NodeID == n.ID })
	home := workload.Home{NodeID: n.ID, Hostname: n.Name()}
	b := x.forHome(s, home)
	if x.BelongsToShare(s, d) {
		if slices.ContainsFunc(s.Items, func(it *Item) bool { return slices.Contains(it.InUse, d) }) {
			return
		}
	} else if b != nil && x.IsSuperseded(s, b, d) {
		return
	}
	if i < 0 {
		i, s.Items = len(s.Items), append(s.Items, &Item{Home: home, Backup: b, Good: x.LastGood(b)})
	}
	s.Items[i].add(d)
	x.followShare(s, s.Items[i])
}

// Service finds a service by name or ID, or returns nil.
func (x *Inventory) Service(name string) *Service {
	for _, s := range x.Services {
		if s.Name == name || s.ID == name {
			return s
		}
	}
	return nil
}

// Needs reports whether the backups of b's service on b's node protect data of the inventory.
func (x *Inventory) Needs(b *volumes.Backup) bool {
	if subject := b.Subject(); subject.Kind == workload.ImageSubject {
		return slices.ContainsFunc(x.Model.Services(), func(s workload.Service) bool { return s.Name == subject.Name && x.ImageBackup(s, "") != nil })
	}
	if x.needsForShare(b) {
		return true
	}
	s := x.Service(b.Service)
	isSame := func(other *volumes.Backup) bool { return other != nil && other.NodeID == b.NodeID }
	return s != nil && s.Requested() && slices.ContainsFunc(s.Items, func(it *Item) bool {
		return isSame(it.Backup) || isSame(it.Good) || isSame(it.Left) || x.IsPredecessor(b, it.Home)
	})
}

// IsPredecessor reports whether b is from a node that has left the swarm, and whose host name or place a home has.
func (x *Inventory) IsPredecessor(b *volumes.Backup, home workload.Home) bool {
	return x.follows(home, b) && !hasNode(x.nodes, b.NodeID)
}

// IsRemoved reports whether a backup is of a service that the swarm no longer has.
func (x *Inventory) IsRemoved(b *volumes.Backup) bool {
	subject := b.Subject()
	return subject.Kind != workload.IncludedSubject && !x.Model.HasService(subject.Name)
}
