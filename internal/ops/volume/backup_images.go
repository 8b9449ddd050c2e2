package volume

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// wantsImage reports whether this run backs up the image of a service, if no outside registry has it.
func (r *backupRun) wantsImage(s workload.Service) bool {
	policy := r.inventory.Model.Policy()
	return policy.Volumes == workload.AllData && !policy.ExcludesImage(s.Image) && r.isNamed(s)
}

// planImages returns a job for each service whose image lacks a backup. Services with the same image share one copy.
func (r *backupRun) planImages(ctx context.Context, surveys map[string]*survey) (jobs []*job) {
	found := map[string][]volumes.FoundImage{}
	for id, v := range surveys {
		found[id] = v.Images
	}
	items := slices.DeleteFunc(r.inventory.Images(found), func(it volumes.ImageItem) bool { return !r.wantsImage(it.Service) || it.Found == nil })
	saveImage := workload.Decision{Action: workload.BackUp, Policy: &workload.BackupPolicy{Method: workload.Save, Varies: true}}
	for _, it := range items {
		image := &volumes.Image{Name: it.Service.Image, Fingerprint: it.Found.Fingerprint, Recipients: fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, r.recipients)))}
		copies := r.storedImage(ctx, image)
		if len(copies) > 0 && it.Backup != nil && it.Backup.Dump == copies[0].Dump {
			continue
		}
		if other, ok := find(jobs, func(j *job) bool { return j.template.Image.Fingerprint == image.Fingerprint }); ok {
			it.Node.ID, it.Node.Hostname, it.Found.ID = other.item.NodeID, other.Hostname, other.imageID
		}
		name := workload.ImageOf(it.Service.Name).String()
		j := &job{Outcome: Outcome{Service: name, Hostname: it.Node.Name()}, imageID: it.Found.ID}
		j.service = &volumes.Service{DataService: workload.DataService{Service: it.Service, Decision: saveImage}}
		j.item = &volumes.Item{Home: workload.Home{NodeID: it.Node.ID, Hostname: it.Node.Name()}}
		j.template = volumes.Backup{Cluster: r.self.ClusterID, Service: name, NodeID: it.Node.ID, Hostname: it.Node.Name(), Method: workload.Save, Image: image, ByPolicy: true}
		if len(copies) > 0 {
			j.err = r.referTo(ctx, j, copies)
		}
		jobs = append(jobs, j)
	}
	return jobs
}

// storedImage returns the undamaged copies of one backup of an image, if each store has one. A directory may be on one
// manager alone, so it need not.
func (r *backupRun) storedImage(ctx context.Context, image *volumes.Image) []*volumes.Backup {
	for _, b := range r.newest {
		if b.Method != workload.Save || b.Image == nil || b.Image.Fingerprint != image.Fingerprint || b.Image.Recipients != image.Recipients {
			continue
		}
		copies, isComplete := slices.DeleteFunc(r.index.Copies(ctx, b.Name()), func(c *volumes.Backup) bool { return c.Damaged }), true
		for i, store := range r.stores {
			has := slices.ContainsFunc(copies, func(c *volumes.Backup) bool { return c.Store.URL() == store.URL() })
			isComplete = isComplete && (has || !r.host.StoreConfigs()[i].IsBucket())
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
		b.Service, b.Image, b.Started, b.Finished, b.Settings, b.OldestDamaged = j.Service, j.template.Image, now, now, "", ""
		b.Lineage = r.inventory.Model.Lineage()
		if err := volumes.Put(ctx, c.Store, &b, r.signingKey); err != nil {
			failed = errors.Join(failed, err)
		} else {
			j.Backup, j.Hostname, j.Stores = &b, b.Hostname, append(j.Stores, c.Store.URL())
		}
	}
	return failed
}

// isImageNeeded reports whether a backup is of an image that has written the data in another backup.
func isImageNeeded(image *volumes.Backup, kept []*volumes.Backup) bool {
	return image.Method == workload.Save && image.Image != nil && slices.ContainsFunc(kept, func(b *volumes.Backup) bool {
		return workload.ImageOf(b.Service) == image.Subject() && b.Image != nil && b.Image.Fingerprint == image.Image.Fingerprint
	})
}
