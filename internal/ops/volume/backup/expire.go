package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/ops/retention"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrShrink means that the retention was not applied, because it would remove more than half.
var ErrShrink = errors.New("the retention would remove more than half of the backups")

const (
	// keepLarger is how long a backup stays after the next one has lost much of its data, or a restore has skipped it.
	keepLarger = 14 * 24 * time.Hour
	// maxPostponedShare keeps a postponed retention well below the half that it may remove.
	maxPostponedShare = 0.25
)

// expire applies the retention to each service and node that has a new, complete backup. So the backups of a lost
// host stay. The backups of a removed service stay unless the configuration expires them.
func (r *backupRun) expire(ctx context.Context, jobs []*job) (failed error) {
	longest, err := r.Retention(ctx)
	if err != nil {
		return err
	}
	keep := longest.Data
	r.expireRemoved = longest.ExpireRemoved
	planned := len(jobs)
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.err != nil || j.gaps != nil || j.Backup == nil || j.hasTornFiles() })
	hasRetention := keep != (config.Retention{}) && (len(jobs) > 0 || (r.savesImages() && len(r.stores) > 0))
	if !hasRetention && !slices.ContainsFunc(r.Newest, r.isLongRemoved) {
		return nil
	}
	if r.mayPostponeExpiry(jobs) {
		r.Progress("the retention waits, because it runs once a day in a store with this many backups")
		return nil
	}
	index, err := r.ReadOwnIndex(ctx)
	if err != nil {
		return err
	}
	all, claims, err := r.ReadClaims(ctx, index, nil)
	if err != nil {
		return err
	}
	if r.protected, err = r.ReadProtected(ctx, all); err != nil {
		return err
	}
	isProtected := func(b *volumes.Backup) bool { return r.protected[b] != "" }
	now, err := r.Editor.Workloads(ctx) // a restore may have begun during the backups
	if err != nil {
		return fmt.Errorf("look for unfinished restores: %w", err)
	}
	r.restoring = usedByRestores(now.Services, all)
	var expired []*volumes.Backup
	byService := map[string][]*volumes.Backup{}
	inTimeline := slices.DeleteFunc(slices.Clone(all), func(b *volumes.Backup) bool { return !index.Includes(b) })
	r.lastGood = r.Inventory.LastGoodCopies(inTimeline)
	r.advised = namedBeforeFailures(inTimeline)
	maps.Copy(r.advised, r.Inventory.NamedAfterMoves())
	maps.Copy(r.advised, r.Inventory.NamedByOpenMounts())
	for _, b := range inTimeline {
		if r.isLongRemoved(b) && r.lastGood[b] == nil && !isProtected(b) {
			expired = append(expired, b)
		} else if hasRetention {
			byService[b.Service] = append(byService[b.Service], b)
		}
	}
	for _, j := range slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.Backup.Method == workload.Save }) {
		own := slices.DeleteFunc(slices.Clone(byService[j.Service]), func(b *volumes.Backup) bool { return !r.continues(j, b) })
		found, err := r.chooseExpired(ctx, own, retention.PolicyOf(keep), claims)
		expired = append(expired, found...)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("expire the backups of %s: %w", volume.Describe(j.Service, j.Hostname), err))
		}
	}
	report := func(count, timeline string) {
		r.Progress(fmt.Sprintf("keeping %s beyond the retention, because timeline %s may belong to a swarm that still runs", count, timeline))
	}
	expired = r.withoutRestoring(slices.DeleteFunc(expired, r.isLeft))
	expired, lockErr := withoutLocked(ctx, volume.WithoutClaimed(expired, claims, report))
	needed := imagesNeededBy(without(all, expired))
	expired = slices.DeleteFunc(expired, needed.include) // the images of removed services
	images, err := r.chooseExpiredImages(ctx, byService, needed)
	images, imageLockErr := withoutLocked(ctx, volume.WithoutClaimed(slices.DeleteFunc(images, isProtected), claims, report))
	expired = append(expired, slices.DeleteFunc(images, r.isLeft)...)
	r.ToRemove = expired
	removed, removeErr := r.Remove(ctx, volume.Removal{All: all, ToRemove: expired, Progress: r.Progress, IsRoutine: true})
	for _, j := range jobs {
		j.Expired = volume.CountBackups(slices.DeleteFunc(slices.Clone(removed), func(b *volumes.Backup) bool { return !r.continues(j, b) }))
	}
	isWholeSwarm := len(r.Services) == 0 && len(r.left) == 0
	r.hasExpiredAll = isWholeSwarm && len(jobs) == planned && len(removed) == len(expired)
	return errors.Join(failed, err, lockErr, imageLockErr, removeErr)
}

// usedByRestores returns the names of the backups that unfinished restores read, each with the held service. A hold names
// one backup. A run copies each share only once, so the share may be in another backup of that run.
func usedByRestores(services []workload.Service, all []*volumes.Backup) map[string]string {
	used := map[string]string{}
	for _, s := range services {
		hold, _ := s.Hold()
		for _, restoring := range hold.Restoring {
			used[strings.TrimPrefix(restoring.Backup, volume.SharesOnly)] = s.Name
		}
	}
	byRun := map[string]string{}
	for _, b := range all {
		if service := used[b.Name()]; service != "" && b.Run != "" {
			byRun[b.Run] = service
		}
	}
	for _, b := range all {
		if byRun[b.Run] != "" && slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return p.Shared }) {
			used[b.Name()] = byRun[b.Run]
		}
	}
	return used
}

func (r *backupRun) withoutRestoring(expired []*volumes.Backup) (unused []*volumes.Backup) {
	for _, b := range expired {
		if service := r.restoring[b.Name()]; service != "" {
			r.Progress(fmt.Sprintf("keeping backup %s beyond the retention in %s, because the restore of %s has not finished", b.Name(), b.Store.URL(), service))
		} else {
			unused = append(unused, b)
		}
	}
	return unused
}

// prune lets each node with a new backup do its daily prune, even if nothing has expired. A failure harms no backup.
func (r *backupRun) prune(ctx context.Context, jobs []*job) {
	var g errgroup.Group
	g.SetLimit(volume.MaxNodes)
	for _, n := range r.Nodes {
		own := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.item == nil || j.item.NodeID != n.ID })
		isUrgent := slices.ContainsFunc(own, r.leavesUploads)
		if !isUrgent && !slices.ContainsFunc(own, (*job).hasSucceeded) {
			continue
		}
		g.Go(func() error {
			step := func(text string) { r.Progress(n.Name() + ": " + text) }
			_, err := r.Call(ctx, n, node.Request{Op: node.Forget, Cluster: r.Self.ClusterID, Hostname: n.Name(), Automatic: !isUrgent}, step)
			if err != nil && !errors.Is(err, node.ErrBusy) {
				step(fmt.Sprintf("warning: the repository is not pruned: %v", err))
			}
			return nil
		})
	}
	_ = g.Wait() // the errors have been reported
}

func (j *job) hasSucceeded() bool { return j.err == nil && j.Backup != nil }

// leavesUploads reports whether a failed upload of a job is of no further use. Until the store is full or the backup
// has succeeded, it stays, because the next attempt continues it.
func (r *backupRun) leavesUploads(j *job) bool {
	earlier := r.Inventory.Model.Policy().Runs.Failures[j.Service]
	isDirectory := func(s config.Store) bool { return !s.IsBucket() }
	mayShareDisk := errors.Is(j.err, errkind.DiskFull) && slices.ContainsFunc(r.Host.StoreConfigs(), isDirectory) // an earlier node cannot tell
	return errors.Is(j.err, errkind.StoreFull) || mayShareDisk || (j.hasSucceeded() && earlier.MayHaveUploaded())
}

// mayPostponeExpiry spares a large store the listings that each removal needs. The nodes would not free the space
// before their daily prune anyway.
func (r *backupRun) mayPostponeExpiry(jobs []*job) bool {
	last := r.Inventory.Model.Policy().Runs.Expired
	isDue := r.AllowShrink || time.Since(last).Abs() > node.UpkeepInterval
	if isDue || r.Index == nil || !r.Index.IsLarge() {
		return false
	}
	return !slices.ContainsFunc(jobs, func(j *job) bool {
		starts := append(r.Index.Starts(j.Service, j.Backup.NodeID), j.Backup.Started)
		added := slices.DeleteFunc(slices.Clone(starts), last.After)
		return j.Backup.Method != workload.Save && float64(len(added)) > maxPostponedShare*float64(len(starts))
	})
}

// isLongRemoved reports whether volumes.expire_removed has passed for the service of a backup.
func (r *backupRun) isLongRemoved(b *volumes.Backup) bool {
	limit := r.expireRemoved
	noticed, isKnown := r.Inventory.Model.Policy().Runs.Removed[b.Subject().Name]
	isLongAgo := isKnown && r.Now().Sub(noticed) > limit && r.Now().Sub(b.Started) > limit
	return limit > 0 && len(r.Services) == 0 && isLongAgo && r.Inventory.IsRemoved(b)
}

func without(all, some []*volumes.Backup) []*volumes.Backup {
	isLeftOut := map[*volumes.Backup]bool{}
	for _, b := range some {
		isLeftOut[b] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(b *volumes.Backup) bool { return isLeftOut[b] })
}

// withoutLocked returns the backups whose records are not locked. After an error it returns none.
func withoutLocked(ctx context.Context, all []*volumes.Backup) (free []*volumes.Backup, err error) {
	for _, b := range all {
		if locked, err := volumes.IsLocked(ctx, b); err != nil {
			return nil, err
		} else if !locked {
			free = append(free, b)
		}
	}
	return free, nil
}

// sharpLosses returns the time of each sharp loss, for the last good backup before it and for the first one after it. The
// latter must stay as long, because it is the evidence. A suspect backup needs no such rule.
func sharpLosses(own []*volumes.Backup) map[*volumes.Backup]time.Time {
	losses := map[*volumes.Backup]time.Time{}
	next := map[string]*volumes.Backup{} // by store
	for _, b := range volumes.NewestFirst(own) {
		if len(b.Suspect) > 0 || b.Damaged {
			continue
		}
		if after := next[b.Store.URL()]; after != nil && inventory.HasShrunkSince(after, b) {
			losses[b] = after.Started
			losses[after] = cmp.Or(losses[after], after.Started)
		}
		next[b.Store.URL()] = b
	}
	return losses
}

// skippedByRestores returns the suspect backups between a good one and a restore, each with its own time. They may have the
// only copy of the last writes, and the restore has printed a command for one. With --at, that need not be the newest.
func skippedByRestores(own []*volumes.Backup) map[*volumes.Backup]time.Time {
	skipped := map[*volumes.Backup]time.Time{}
	next := map[string]*volumes.Backup{} // by store
	isSkipped := map[string]bool{}       // by store
	for _, b := range volumes.NewestFirst(own) {
		store := b.Store.URL()
		isRestored := func(p volumes.Part) bool { return p.Restore != "" && p.Restore != b.CopyOf(p.Data).Restore }
		if after := next[store]; after != nil && slices.ContainsFunc(after.Parts, isRestored) {
			isSkipped[store] = true
		}
		if len(b.Suspect) == 0 {
			isSkipped[store] = false
		}
		if isSkipped[store] && b.Bytes > 0 {
			skipped[b] = b.Started
		}
		next[store] = b
	}
	return skipped
}

// continues reports whether the job's new backup succeeds b. A host may have got a new node ID, or a
// new host may have taken its name.
func (r *backupRun) continues(j *job, b *volumes.Backup) bool {
	if b.Service != j.Service {
		return false
	}
	return b.Method == workload.Save || b.NodeID == j.Backup.NodeID || b.Repository == j.Backup.Repository ||
		r.Inventory.IsPredecessor(b, j.item.Home) || r.continuesShare(j, b)
}

// chooseExpired uses the planner of snapshots, in which each store takes the place of a manager. A
// suspect or damaged backup displaces no good one, so the policy first applies to the good ones alone.
func (r *backupRun) chooseExpired(ctx context.Context, own []*volumes.Backup, policy snapshot.Policy, claims *volumes.Claims) (expired []*volumes.Backup, err error) {
	if len(own) == 0 {
		return nil, nil
	}
	byName := map[snapshot.Name]*volumes.Backup{}
	var candidates []snapshot.Candidate
	for _, b := range own {
		store := slices.IndexFunc(r.stores, func(s snapshot.Store) bool { return s.URL() == b.Store.URL() })
		c := snapshot.Candidate{Name: snapshot.NewName("store", fmt.Sprint(store), b.Started), Verified: true}
		if len(r.Host.Config.TrustedSigners) == 0 { // so that a forged record displaces no real one
			c.Signer = b.Signer
		}
		byName[c.Name], candidates = b, append(candidates, c)
	}
	policy.AllowShrink = true
	for _, isLeftOut := range []func(*volumes.Backup) bool{
		func(b *volumes.Backup) bool { return len(b.Suspect) > 0 || b.Damaged },
		func(b *volumes.Backup) bool { return len(b.Suspect) > 0 }, // a damaged one may be the last that is not suspect
	} {
		good := slices.DeleteFunc(slices.Clone(candidates), func(c snapshot.Candidate) bool { return isLeftOut(byName[c.Name]) })
		if len(good) == len(candidates) {
			break
		}
		plan, err := snapshot.NewPlan(policy, good, time.Now())
		if err != nil {
			return nil, err
		}
		for i, c := range candidates {
			candidates[i].Protected = slices.ContainsFunc(plan.Keep, func(k snapshot.Kept) bool { return k.Name == c.Name })
		}
	}
	losses := sharpLosses(own)
	maps.Copy(losses, skippedByRestores(own))
	for i, c := range candidates {
		b := byName[c.Name]
		candidates[i].Protected = c.Protected || r.protected[b] != "" || r.lastGood[b] != nil || r.advised[b.Name()] || r.Now().Sub(losses[b]) < keepLarger
	}
	policy.AllowShrink = r.AllowShrink
	plan, err := snapshot.NewPlan(policy, candidates, time.Now())
	if shrink, ok := errors.AsType[*snapshot.ShrinkError](err); ok {
		// Locked, inherited, larger and used backups pile up without a change of the policy, and must not count as removed.
		counted := slices.DeleteFunc(slices.Clone(candidates), func(c snapshot.Candidate) bool {
			b := byName[c.Name]
			return claims.IsInherited(b) || (!c.Protected && (!losses[b].IsZero() || r.restoring[b.Name()] != ""))
		})
		if _, err = planWithoutLocked(ctx, policy, counted, byName); errors.As(err, &shrink) {
			return nil, fmt.Errorf("%w: %d of %d", ErrShrink, shrink.Remove, shrink.Keep+shrink.Remove)
		} else if err != nil {
			return nil, err
		}
		policy.AllowShrink = true
		plan, err = snapshot.NewPlan(policy, candidates, time.Now())
	}
	if err != nil {
		return nil, err
	}
	for _, c := range plan.Remove {
		expired = append(expired, byName[c.Name])
	}
	return expired, nil
}

func planWithoutLocked(ctx context.Context, policy snapshot.Policy, candidates []snapshot.Candidate, byName map[snapshot.Name]*volumes.Backup) (*snapshot.Plan, error) {
	for i, c := range candidates {
		locked, err := volumes.IsLocked(ctx, byName[c.Name])
		if err != nil {
			return nil, err
		}
		candidates[i].Protected = c.Protected || locked
	}
	return snapshot.NewPlan(policy, candidates, time.Now())
}
