package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// keepReplacedImage is how long an image stays at least after the next one was saved, for the shipped log and for a rollback.
	keepReplacedImage = 7 * 24 * time.Hour
)

// savesImages reports whether a service may need a backup of its image.
func (r *backupRun) savesImages() bool {
	return r.coversAll() || slices.ContainsFunc(r.Inventory.Model.Services(), r.Inventory.SavesImage)
}

// planImages returns a job for each service and platform whose image lacks a backup.
func (r *backupRun) planImages(ctx context.Context, surveys map[string]*survey) (jobs []*job) {
	found := map[string][]volumes.FoundImage{}
	for id, v := range surveys {
		found[id] = v.Images
	}
	r.Inventory.LeaveImages(found, r.left)
	for _, it := range r.Inventory.Images(found) {
		if !r.Inventory.SavesImage(it.Service) || !r.isNamed(it.Service) {
			continue
		}
		if j := r.planImage(ctx, it, jobs); j != nil {
			jobs = append(jobs, j)
		}
		if it.GoneOn != "" {
			j := r.newImageJob(it.Service, workload.Home{Hostname: it.GoneOn}, nil)
			problem, steps := it.DescribeGone()
			j.err = fmt.Errorf("%s. %s", problem, steps)
			jobs = append(jobs, j)
		}
	}
	return jobs
}

// planDamagedImages returns jobs for the images that were stored already, but in a repository that the run has found
// damaged. It does not repeat a job that has failed.
func (r *backupRun) planDamagedImages(ctx context.Context, surveys map[string]*survey, done []*job) ([]*job, error) {
	inv, index, newest, err := volume.ReadInventory(ctx, r.Inventory.Model, time.Time{}, r.ReadOwnIndex)
	if err != nil {
		return nil, err
	}
	r.Inventory = inv
	r.Index = index
	r.Newest = newest
	return slices.DeleteFunc(r.planImages(ctx, surveys), func(j *job) bool {
		return slices.ContainsFunc(done, func(earlier *job) bool { return earlier.Service == j.Service && earlier.err != nil })
	}), nil
}

// planImage returns the job that backs up an image, or nil if there is nothing to do. Services with the same image
// share one copy.
func (r *backupRun) planImage(ctx context.Context, it inventory.ImageItem, planned []*job) *job {
	var image volumes.Image
	switch {
	case it.Found != nil:
		image = volumes.Image{Name: it.Service.Image, Fingerprint: it.Found.Fingerprint, ID: it.Found.ID, Platform: it.Platform, Checked: true}
		image.Recipients = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, r.recipients)))
	case it.Replaced: // after a rollback, the record must be the newest again
		image = *it.Backup.Image
	default:
		return nil
	}
	j := r.newImageJob(it.Service, workload.Home{NodeID: it.Node.ID, Hostname: it.Node.Name()}, &image)
	if copies := r.storedImage(ctx, it, &image); len(copies) > 0 {
		if it.Backup != nil && !it.Replaced && it.Backup.Name() == copies[0].Name() {
			return nil
		}
		j.err = r.referTo(ctx, j, copies)
		return j
	}
	if it.Found == nil {
		return nil
	}
	j.imageID = it.Found.ID
	other, isShared := find.First(planned, func(other *job) bool {
		return other.imageID != "" && isSameCopy(other.template.Image, &image) && r.Inventory.MaySupplyImage(it.Service, other.item.NodeID)
	})
	if isShared {
		j = r.newImageJob(it.Service, other.item.Home, &image)
		j.imageID = other.imageID
	}
	return j
}

func (r *backupRun) newImageJob(s workload.Service, home workload.Home, image *volumes.Image) *job {
	name := workload.ImageOf(s.Name).String()
	saveImage := workload.DataService{Service: s, Action: workload.BackUp, Policy: &workload.BackupPolicy{Method: workload.Save, Varies: true}}
	return &job{
		Outcome: Outcome{Service: name, Hostname: home.Hostname},
		service: &inventory.Service{DataService: saveImage},
		item:    &inventory.Item{Home: home},
		template: volumes.Backup{
			Cluster: r.Self.ClusterID, Service: name, NodeID: home.NodeID, Hostname: home.Hostname,
			Method: workload.Save, Image: image, ByPolicy: true,
		},
	}
}

// isSameCopy reports whether one stored archive can serve both.
func isSameCopy(a, b *volumes.Image) bool {
	return a.Fingerprint == b.Fingerprint && a.Platform == b.Platform && a.Recipients == b.Recipients && a.Checked == b.Checked
}

// storedImage returns the undamaged copies of one backup of an image, if each store has one. A directory may be on one
// manager alone, so it need not. A node merely claims a fingerprint, so its copy serves only the services that it may supply.
func (r *backupRun) storedImage(ctx context.Context, it inventory.ImageItem, image *volumes.Image) []*volumes.Backup {
	for _, b := range append([]*volumes.Backup{it.Backup}, r.Newest...) {
		if b == nil || b.Method != workload.Save || b.Image == nil || !isSameCopy(b.Image, image) {
			continue
		}
		if b.Subject() != workload.ImageOf(it.Service.Name) && !r.Inventory.MaySupplyImage(it.Service, b.NodeID) {
			continue
		}
		copies := slices.DeleteFunc(r.Index.Copies(ctx, b.Name()), func(c *volumes.Backup) bool { return c.Damaged })
		isComplete := true
		for i, store := range r.stores {
			has := slices.ContainsFunc(copies, func(c *volumes.Backup) bool { return c.Store.URL() == store.URL() })
			isComplete = isComplete && (has || !r.Host.StoreConfigs()[i].IsBucket())
		}
		if isComplete && len(copies) > 0 {
			return copies
		}
	}
	return nil
}

// referTo gives a service its own record of an image that is stored already.
func (r *backupRun) referTo(ctx context.Context, j *job, copies []*volumes.Backup) (failed error) {
	now := time.Now().UTC()
	for _, c := range copies {
		b := *c
		b.Service = j.Service
		b.Image = j.template.Image
		b.Started = now
		b.Finished = now
		b.Settings = ""
		b.OldestDamaged = ""
		b.Lineage = r.Inventory.Model.Lineage()
		b.RunLog = r.runLog
		if err := r.Cache.Put(ctx, c.Store, &b, r.signingKey); err != nil {
			failed = errors.Join(failed, err)
		} else {
			j.Backup, j.Hostname, j.Stores = &b, b.Hostname, append(j.Stores, c.Store.URL())
		}
	}
	return failed
}

// neededImages has, by service, the fingerprints of the images that have written the data of some backups.
type neededImages map[string][]string

func imagesNeededBy(kept []*volumes.Backup) neededImages {
	needed := neededImages{}
	for _, b := range kept {
		if b.Image != nil && b.Method != workload.Save {
			needed[b.Service] = append(needed[b.Service], b.Image.Fingerprint)
		}
	}
	return needed
}

// include reports whether b is the backup of such an image.
func (n neededImages) include(b *volumes.Backup) bool {
	isSame := func(fingerprint string) bool { return volumes.IsSameImage(fingerprint, b.Image.Fingerprint) }
	return b.Method == workload.Save && b.Image != nil && slices.ContainsFunc(n[b.Subject().Name], isSame)
}

// chooseExpiredImages returns the images of the run's services that nothing needs any more. byService has the backups of
// this timeline.
func (r *backupRun) chooseExpiredImages(ctx context.Context, byService map[string][]*volumes.Backup, needed neededImages) (expired []*volumes.Backup, err error) {
	snapshotTimes := sync.OnceValues(func() ([]time.Time, error) { return r.snapshotTimes(ctx) })
	for _, s := range slices.DeleteFunc(r.Inventory.Model.Services(), func(s workload.Service) bool { return !r.isNamed(s) }) {
		series := byService[workload.ImageOf(s.Name).String()]
		for _, b := range series {
			replaced := r.replacedAt(s, b, series)
			if replaced.IsZero() || r.Now().Sub(replaced) < keepReplacedImage || needed.include(b) {
				continue
			}
			times, err := snapshotTimes()
			if err != nil {
				return nil, err
			}
			namesIt := func(t time.Time) bool { return t.After(b.Started.Add(-volumes.SavingDelay)) && t.Before(replaced) }
			if !slices.ContainsFunc(times, namesIt) {
				expired = append(expired, b)
			}
		}
	}
	return expired, nil
}

// replacedAt returns when the next image of a service was saved, or the zero time if it still needs this one.
func (r *backupRun) replacedAt(s workload.Service, image *volumes.Backup, series []*volumes.Backup) (at time.Time) {
	if image.Image == nil {
		return at
	}
	if current := r.Inventory.ChooseImage(series, s.Image, image.Image.Platform); current != nil && current.Name() == image.Name() {
		return at
	}
	for _, b := range volumes.NewestFirst(series) {
		if b.ReplacesImage(image) && !b.Damaged {
			at = b.Started
		}
	}
	return at
}

// snapshotTimes returns when the stored snapshots of the swarm were taken.
func (r *backupRun) snapshotTimes(ctx context.Context) (all []time.Time, err error) {
	for _, store := range r.stores {
		names, err := snapshot.List(ctx, store, r.Self.ClusterID+"/")
		if err != nil {
			return nil, fmt.Errorf("no backup of an image is removed: %w", err)
		}
		for _, name := range names {
			all = append(all, name.Time())
		}
	}
	return all, nil
}
