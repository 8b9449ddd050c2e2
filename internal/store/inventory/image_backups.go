package inventory

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func (x *Inventory) imageRecords(s workload.Service) []*volumes.Backup {
	return x.newest[workload.ImageOf(s.Name).String()]
}

// ChooseImage returns the newest of some backups that has this image for a platform, or nil. An empty platform means any.
func (x *Inventory) ChooseImage(backups []*volumes.Backup, image, platform string) *volumes.Backup {
	for _, b := range volumes.NewestFirst(backups) {
		if b.Image != nil && b.Image.Name == image && volumes.FitsPlatform(x.PlatformOf(b), platform) {
			return b
		}
	}
	return nil
}

// PlatformOf returns the platform of a backup's node, or "" if it is not known.
func (x *Inventory) PlatformOf(b *volumes.Backup) string {
	if b.Image != nil && b.Image.Platform != "" {
		return b.Image.Platform
	}
	if i := slices.IndexFunc(x.nodes, func(n workload.Node) bool { return n.ID == b.NodeID }); i >= 0 {
		return x.nodes[i].Platform.Name()
	}
	return ""
}

// ImageBackup returns the newest backup of the image in a service's spec for a platform, as ChooseImage does.
func (x *Inventory) ImageBackup(s workload.Service, platform string) *volumes.Backup {
	return x.ChooseImage(x.imageRecords(s), s.Image, platform)
}

// ImageBackups returns the ImageBackup for the platform of each node, without duplicates.
func (x *Inventory) ImageBackups(s workload.Service) (all []*volumes.Backup) {
	for _, n := range x.nodes {
		if b := x.ImageBackup(s, n.Platform.Name()); b != nil && !slices.Contains(all, b) {
			all = append(all, b)
		}
	}
	return all
}

// ImageToLoad returns the backup that a node gets for a service, or nil. On a node, all services with the same
// reference start the same image, so it prefers a backup from a node that may supply each of them.
func (x *Inventory) ImageToLoad(s workload.Service, n workload.Node) *volumes.Backup {
	own := x.ImageBackup(s, n.Platform.Name())
	if own == nil {
		return nil
	}
	sharers := slices.DeleteFunc(x.Model.Services(), func(other workload.Service) bool {
		return other.Image != s.Image || !x.Model.MayRun(other, n.ID)
	})
	maySupplyAll := func(b *volumes.Backup) bool {
		return !slices.ContainsFunc(sharers, func(other workload.Service) bool { return !x.MaySupplyImage(other, b.NodeID) })
	}
	if maySupplyAll(own) {
		return own
	}
	for _, other := range sharers {
		if b := x.ImageBackup(other, n.Platform.Name()); b != nil && !b.Damaged && maySupplyAll(b) {
			return b
		}
	}
	return own
}
