package inventory

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// Coverage describes how the local data of a service on one node is backed up. It contains no secrets.
type Coverage struct {
	Service string `json:"service"`
	// NodeID and Hostname are empty if the node with the data is not known.
	NodeID   string `json:"node_id,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	// Requested is true if the service has backup labels, or had them at its last backup. Dropped means
	// the latter. Problem describes any error in the labels.
	Requested bool   `json:"requested"`
	Dropped   bool   `json:"labels_dropped,omitempty"`
	Problem   string `json:"problem,omitempty"`
	// Invalid means that the Problem prevents its backups.
	Invalid bool `json:"invalid,omitempty"`
	// Unknown means that no backup was found, but that a store could not be read.
	Unknown bool `json:"unknown,omitempty"`
	// ByPolicy means that the swarm's policy has requested it. Exclusion explains why the service is excluded.
	ByPolicy  bool   `json:"by_policy,omitempty"`
	Exclusion string `json:"exclusion,omitempty"`
	// OnShare means that all of the data is on shares, so that the node only uses it.
	OnShare bool `json:"on_share,omitempty"`
	// Job means that no backup is possible.
	Job bool `json:"job,omitempty"`
	// At is when the newest backup started. It is zero if there is none.
	At       time.Time       `json:"at,omitzero"`
	Method   workload.Method `json:"method,omitempty"`
	Warnings []string        `json:"warnings,omitempty"`
	// MethodName is the method as the screens show it.
	MethodName string `json:"method_name,omitempty"`
	// Missing and Excluded list the data that is in no backup. The labels request a backup of the
	// Missing data, but not of the Excluded data.
	Missing  []workload.Data `json:"missing,omitempty"`
	Excluded []workload.Data `json:"excluded,omitempty"`
	// SharedWith names the other services whose backups contain data that would be Excluded otherwise.
	SharedWith []string `json:"shared_with,omitempty"`
	// SharedAt is when the oldest of those backups started.
	SharedAt time.Time `json:"shared_at,omitzero"`
	// Unsafe names the databases of which the newest backup has only a live copy, Omitted is the requested data that
	// it lacks, and Suspect explains why it may show a loss. LastGood is when the last good backup started.
	Unsafe   []string           `json:"unsafe,omitempty"`
	Omitted  []volumes.Omission `json:"omitted,omitempty"`
	Suspect  []string           `json:"suspect,omitempty"`
	LastGood time.Time          `json:"last_good,omitzero"`
	// Rivals is a clause if several tasks write to the directory of one database server now.
	Rivals string `json:"rivals,omitempty"`
	// IsOwnRival means that the service has several of these tasks itself, and has no other home.
	IsOwnRival bool `json:"own_rival,omitempty"`
	// Unverified means that the node is new, and that neither a restore nor a backup has shown that it has the data.
	Unverified bool `json:"unverified,omitempty"`
	// Open is a clause if the audit of a recovery could not verify a mount, and no backup is suspect for that yet.
	Open string `json:"open,omitempty"`
	// MovedFrom is the host that had the data before it came into use on this node.
	MovedFrom string `json:"moved_from,omitempty"`
	// MovedWithoutBackup means that no backup has that data.
	MovedWithoutBackup bool `json:"moved_without_backup,omitempty"`
	// FailsSinceBackup means that the tasks have begun to keep failing after the newest backup.
	FailsSinceBackup bool `json:"fails_since_backup,omitempty"`
	// HasExited means that the service is a server, and has exited with 0 for good.
	HasExited bool `json:"exited,omitempty"`
	// Unchanged means that no task has used the data since before the newest backup.
	Unchanged bool `json:"unchanged,omitempty"`
	// DamagedIn is the URL of a store in which backups are damaged. NewestDamaged includes the newest one.
	DamagedIn     string `json:"damaged_in,omitempty"`
	NewestDamaged bool   `json:"newest_damaged,omitempty"`
	// NoIntactCopy means that no other store has the newest one either.
	NoIntactCopy bool `json:"no_intact_copy,omitempty"`
	// DumpNeedsTask means that the newest backup is a dump, and that the service is stopped. DumpUnverified means that an
	// earlier version has made that dump.
	DumpNeedsTask  bool `json:"dump_needs_task,omitempty"`
	DumpUnverified bool `json:"dump_unverified,omitempty"`
	// Repairable means that only the index of the damaged repository is known to be affected.
	Repairable bool                  `json:"repairable,omitempty"`
	Remedies   workload.DataRemedies `json:"remedies,omitzero"`
	RemedyTexts
}

// GetsNoBackups reports whether there is data that no later backup will contain.
func (c Coverage) GetsNoBackups() bool {
	return !c.Requested && (len(c.Excluded) > 0 || !c.At.IsZero())
}

// IsUnprotected reports whether some data gets no backups, although the operator has not excluded it.
func (c Coverage) IsUnprotected() bool { return c.GetsNoBackups() && c.Exclusion == "" }

// ListMissing names the Missing data.
func (c Coverage) ListMissing() string { return ListData(c.Missing) }

// ListExcluded names the Excluded data.
func (c Coverage) ListExcluded() string { return ListData(c.Excluded) }

// hasOnlySharedData reports whether the backups of other services have all the data.
func (c Coverage) hasOnlySharedData() bool {
	return c.At.IsZero() && len(c.SharedWith) > 0 && len(c.Missing) == 0
}

// hasUntriedData reports whether data is missing that the newest backup has not omitted for a reason.
func (c Coverage) hasUntriedData() bool {
	return slices.ContainsFunc(c.Missing, func(d workload.Data) bool {
		return !slices.ContainsFunc(c.Omitted, func(o volumes.Omission) bool { return o.Data == d })
	})
}

// inUseAt returns when the oldest backup of data that may have changed since was started, or the zero time.
func (c Coverage) inUseAt() time.Time {
	if c.Unchanged {
		return time.Time{}
	}
	return earliest(c.At, c.SharedAt)
}

// Assess returns the coverage of each item, and of each service without an item that may have data.
func (x *Inventory) Assess() (all []Coverage) {
	for _, s := range x.Services {
		for _, it := range x.itemsToAssess(s) {
			all = append(all, x.CoverageOf(s, it))
		}
	}
	return all
}

func (x *Inventory) itemsToAssess(s *Service) []*Item {
	runs := x.Model.Policy().Runs
	hasNoData := s.Err == nil && (slices.Contains(runs.WithoutData, s.Name) || slices.Contains(runs.Unsearched, s.Name))
	if len(s.Items) > 0 || hasNoData {
		var all []*Item
		for _, it := range s.Items {
			all = append(all, x.asSettled(s, it))
		}
		return all
	}
	return []*Item{{Home: workload.Home{Data: s.LocalData()}}}
}

// asSettled returns the item unchanged, unless a restore has filled its node since its newest backup, or the
// settings accept that backup. In those cases, the result counts neither as moved without its data nor as suspect.
func (x *Inventory) asSettled(s *Service, it *Item) *Item {
	at := x.Model.Policy().Runs.RestoredAt(s.Name, it.NodeID)
	isRestored := !at.IsZero() && (it.Backup == nil || !it.Backup.Started.After(at))
	isAccepted := s.hasOnlyEndedDoubts(it) && !s.hasLeftData(it)
	if it.isOnShare {
		isRestored = slices.ContainsFunc(it.Data, func(d workload.Data) bool { return s.shares[d] != nil && s.shares[d].isRestored })
	}
	if !isRestored && !isAccepted && (it.Left == nil || s.hasLeftData(it)) {
		return it
	}
	good := cmp.Or(it.Left, it.Good)
	return &Item{Home: it.Home, InUse: it.InUse, Backup: good, Good: good, isSettled: true}
}

// hasOnlyEndedDoubts reports whether the newest backup of an item is suspect, although the next one would not inherit that.
func (s *Service) hasOnlyEndedDoubts(it *Item) bool {
	doubts := it.Backup.AllDoubts()
	return len(doubts) > 0 && !slices.ContainsFunc(doubts, func(doubt volumes.Doubt) bool {
		if s.shares[doubt.Data] != nil && it.Backup.Covers(doubt.Data) {
			return len(s.ShareDoubts(doubt.Data)) > 0
		}
		return !s.accepts(it.Backup, doubt) && len(s.outlasting(it, []volumes.Doubt{doubt}, nil)) > 0
	})
}

// MovedFrom returns the ID of the node on which a service has left the data of an item, or "" if it has not moved
// without its data.
func (x *Inventory) MovedFrom(s *Service, it *Item) string {
	switch it = x.asSettled(s, it); {
	case it.Left != nil:
		return it.Left.NodeID
	case !it.isOnShare && it.Good != nil && it.Good.NodeID != it.Backup.NodeID:
		return it.Good.NodeID
	}
	return ""
}

// CoverageOf compares an item with its newest backup.
func (x *Inventory) CoverageOf(s *Service, it *Item) Coverage {
	c := Coverage{Service: s.Name, NodeID: it.NodeID, Hostname: it.Hostname, Requested: s.Requested(), Exclusion: s.Exclusion, Job: s.Job}
	c.OnShare = len(it.Data) > 0 && !slices.ContainsFunc(it.Data, func(d workload.Data) bool { return !x.Model.IsShared(s.Name, d) })
	c.ByPolicy = c.Requested && s.ByPolicy
	if c.Dropped = errors.Is(s.Err, workload.ErrSettingsGone); !c.Dropped {
		c.Problem = errlist.Text(s.Err)
	}
	c.Invalid = s.Action == workload.Invalid
	if s.IsPolicyLost() {
		c.Remedies.Policy = x.lostPolicyRemedy(s)
	}
	x.addMove(&c, s, it)
	if it.Backup != nil {
		x.addBackup(&c, it)
		x.addNewFailures(&c, s, it)
		x.addFailingCause(&c)
		c.HasExited = c.Requested && s.Finished && x.hasServerExited(s.Name, nil)
		c.Remedies.Shrink = s.shrinkRemedy(it.Backup)
		c.DumpNeedsTask = it.Backup.Method == workload.Dump && !s.Global && s.Replicas == 0
		for _, p := range it.Backup.Parts {
			c.Rivals = cmp.Or(c.Rivals, x.describeRivals(s, it.NodeID, p, "write"))
		}
		c.IsOwnRival = c.Rivals != "" && it.Tasks > 1 && len(s.Homes) == 1
	}
	wanted := s.Wanted(it)
	c.Omitted = slices.DeleteFunc(slices.Clone(c.Omitted), func(o volumes.Omission) bool { return !slices.Contains(wanted, o.Data) })
	for _, d := range it.Data {
		if doubts := s.ShareDoubts(d); len(doubts) > 0 && slices.Contains(wanted, d) { // another service may have raised them
			c.Suspect = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Suspect, volumes.DescribeDoubts(doubts)))))
			continue
		}
		if p, found := it.Backup.Part(d); found && (!p.Idle || !slices.Contains(it.InUse, d) || it.Left == nil) {
			continue
		}
		if other, isShared := x.backupFor(s, it.NodeID, d); slices.Contains(wanted, d) && !isShared {
			c.Missing = append(c.Missing, d)
		} else if other == nil {
			c.Excluded = append(c.Excluded, d)
		} else {
			c.SharedAt = earliest(c.SharedAt, other.Started)
			if !slices.Contains(c.SharedWith, other.Service) {
				c.SharedWith = append(c.SharedWith, other.Service)
			}
		}
	}
	c.Unknown = x.records.HasFailedStore && !c.GetsNoBackups() && c.At.IsZero() && !c.hasOnlySharedData()
	if c.Unknown && c.MovedWithoutBackup { // that store may show that the data belongs here
		c.MovedFrom = ""
	}
	if len(c.Suspect) > 0 || c.MovedFrom != "" {
		c.Remedies.Remount = x.RemountRemedy(s, it)
		c.Remedies.Restore = x.RestoreRemedy(s, it)
	} else {
		x.addOpen(&c, s, it)
	}
	if data := x.UnverifiedData(s, it); len(data) > 0 && c.Remedies.Restore == nil {
		c.Unverified = true
		c.Remedies.Restore = remedy.Say("%s", x.RestoreOf(s, it.Home, it.Good, data))
	}
	c.RemedyTexts = textsOf(c.Remedies)
	return c
}

func (x *Inventory) addBackup(c *Coverage, it *Item) {
	b := it.Backup
	c.At, c.Method, c.Warnings, c.Omitted, c.Suspect = b.Started, b.Method, b.Cautions(), b.Omitted, b.Suspect
	if b.LacksOnlyPause() {
		c.Suspect = nil
	}
	if b.Service != c.Service {
		c.SharedWith = []string{b.Service}
		c.SharedAt = b.Started
	}
	c.MethodName = b.DescribeMethod()
	x.addFailing(c, b)
	c.Unsafe = b.Unsafe
	c.DumpUnverified = b.Dump != "" && !b.DumpComplete
	if b.Labels == nil && b.Method == workload.Live && slices.ContainsFunc(b.Warnings, func(text string) bool { return strings.Contains(text, "database") }) {
		c.Unsafe = []string{"its database"} // an earlier version has only warned
	}
	if len(b.Suspect) > 0 && it.Good != nil {
		c.LastGood = it.Good.Started
	}
	c.Unchanged = len(it.InUse) == 0 && !slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return !p.Idle })
	for _, other := range x.newest[b.Service] {
		if other.NodeID == b.NodeID && !c.NewestDamaged && (other.Damaged || other.EarlierDamaged) {
			c.DamagedIn, c.NewestDamaged = other.Store.URL(), other.Damaged && other.Name() == b.Name()
			c.Repairable = c.Repairable || other.EarlierRepairable
		}
	}
	c.NoIntactCopy = b.Damaged
	c.NewestDamaged = c.NewestDamaged || b.Damaged
}

// backupFor returns a good backup that has the data of a service, or nil. It ignores the backup of a node that may not
// supply that data.
func (x *Inventory) backupFor(s *Service, nodeID string, d workload.Data) (_ *volumes.Backup, isShared bool) {
	if h := s.shares[d]; h != nil && s.Policy != nil && len(s.Policy.Choose([]workload.Data{d})) > 0 {
		isCurrent := h.good == h.backups[0] || (h.good != nil && h.isRestored)
		if p, _ := h.good.Part(d); isCurrent && !h.good.Damaged && h.good.HasWhole(p, d) {
			return h.good, true
		}
		return nil, false
	}
	b, isShared := x.BackupContaining(nodeID, d)
	if isShared && s.Policy != nil && (s.Policy.Method == workload.Dump || !x.BelongsToShare(s, d)) {
		if b.NodeID != nodeID {
			return nil, false
		}
		return b, false
	}
	if b != nil && b.NodeID != nodeID && isShared {
		home := x.homeOf(b)
		if home.NodeID != nodeID && !x.MaySupply(s, workload.Node{ID: home.NodeID, Hostname: home.Hostname}) {
			return nil, false
		}
	}
	return b, isShared
}

// BackupContaining returns a good backup of any service that has the data of a node, or nil. isShared means that
// the data is on a shared file system, so that the backup may be from another node.
func (x *Inventory) BackupContaining(nodeID string, d workload.Data) (_ *volumes.Backup, isShared bool) {
	for _, s := range x.Services {
		for _, it := range s.Items {
			b := it.Backup
			if s.Action != workload.BackUp || b == nil || b != it.Good || b.Damaged {
				continue
			}
			for _, p := range b.Parts {
				if (it.NodeID == nodeID || p.Shared) && b.HasWhole(p, d) {
					return b, p.Shared
				}
			}
		}
	}
	return nil, false
}

// Requests reports whether the backups of a service or of included data will have the data of a node.
func (x *Inventory) Requests(nodeID string, d workload.Data) bool {
	contains := func(outer workload.Data) bool {
		return outer == d || (outer.Kind == workload.Bind && volumes.IsWithin(path.Clean(d.Source), path.Clean(outer.Source)))
	}
	return slices.ContainsFunc(x.Services, func(s *Service) bool {
		return (s.IsIncluded() && slices.ContainsFunc(s.LocalData(), contains)) ||
			slices.ContainsFunc(s.Items, func(it *Item) bool { return it.NodeID == nodeID && slices.ContainsFunc(s.Wanted(it), contains) })
	})
}
