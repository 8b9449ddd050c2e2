package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// sourceMount returns the mount with which a node surveys or backs up data of a service.
func sourceMount(model *workload.Model, s workload.Service, d workload.Data) node.Mount {
	m := node.Mount{Part: volumes.Part{Data: d, Shared: model.ShareOf(s, d) != ""}, ChosenShare: model.IsChosen(s, d)}
	if spec := s.MountOf(d); spec.IsShareVolume() {
		m.Options = spec.Options
	}
	return m
}

// refusal returns why a node cannot back up data. A survey has each path once, so it may not know that this service
// needs a share there.
func (r *backupRun) refusal(s *inventory.Service, f node.Found) error {
	if f.Err() == nil && f.Share == "" && r.Inventory.Model.IsShared(s.Name, f.Data) {
		return node.ErrNotMounted
	}
	return f.Err()
}

// shareUse is shared data of which a service wants a backup on one node.
type shareUse struct {
	service *inventory.Service
	item    *inventory.Item
	data    workload.Data
}

// assignShares chooses the node that copies each volume or path on a share. It returns the uses that need no copy.
func (r *backupRun) assignShares(services []*inventory.Service, surveys map[string]*survey) map[shareUse]bool {
	surveyOf := func(u shareUse) *survey { return cmp.Or(surveys[u.item.NodeID], &survey{err: volume.ErrNodeDown}) }
	var able, unable []shareUse
	for _, u := range r.shareUses(services, surveys) {
		v := surveyOf(u)
		switch err := r.refusal(u.service, v.find(u.data)); {
		case isAwaited(u.service, u.item):
		case v.err == nil && err == nil:
			able = append(able, u)
		case v.err != nil, errors.Is(err, node.ErrNotAllowed), !slices.Contains(u.item.InUse, u.data):
			unable = append(unable, u) // unlike a task on a bare mount point, this is no problem if another node copies it
		}
	}
	isLeft := map[shareUse]bool{}
	for i, u := range slices.Concat(able, unable) {
		source := surveyOf(u).find(u.data).Shared
		earlier := slices.DeleteFunc(slices.Clone(able[:min(i, len(able))]), func(other shareUse) bool {
			return other.data != u.data || (source != "" && surveyOf(other).find(u.data).Shared != source)
		})
		isDecided := slices.ContainsFunc(earlier, func(other shareUse) bool { return other.service == u.service })
		copiers := slices.DeleteFunc(earlier, func(other shareUse) bool { return isLeft[other] || !r.mayCopyFor(other, u.service) })
		sharesTransfer := slices.ContainsFunc(copiers, func(other shareUse) bool { return other.item.NodeID == u.item.NodeID })
		isLeft[u] = isDecided || (len(copiers) > 0 && !sharesTransfer)
	}
	return isLeft
}

func (r *backupRun) mayCopyFor(u shareUse, s *inventory.Service) bool {
	n, _ := r.Node(u.item.NodeID)
	dumps := u.item.Backup != nil && u.item.Backup.Dump != ""
	last, _ := s.SharedBackup(u.data).Part(u.data)
	return !dumps && !last.Ambiguous && s.CopiesLike(u.service, u.data) && r.Inventory.MaySupply(s, n)
}

// shareUses returns the writers first, because only their node can pause them. Among equals, the node of the last
// backup comes first, because its repository has most of the files.
func (r *backupRun) shareUses(services []*inventory.Service, surveys map[string]*survey) []shareUse {
	var ranks [4][]shareUse
	for _, s := range services {
		for _, it := range s.Items {
			for _, d := range s.Wanted(it) {
				isUnusedShare := len(s.Homes) == 0 && cmp.Or(surveys[it.NodeID], &survey{}).find(d).Shared != "" // it gets no note
				if s.Policy == nil || (!r.Inventory.BelongsToShare(s, d) && !isUnusedShare) {
					continue
				}
				rank := 0
				if !slices.Contains(it.InUse, d) || !s.Writes(d) {
					rank += 2
				}
				if last := s.SharedBackup(d); last == nil || last.NodeID != it.NodeID {
					rank++
				}
				ranks[rank] = append(ranks[rank], shareUse{s, it, d})
			}
		}
	}
	return slices.Concat(ranks[:]...)
}

// findOtherWriters notes the tasks on other nodes that can write to the job's shared data. No pause reaches them.
func (j *job) findOtherWriters(model *workload.Model) {
	for _, f := range j.found {
		if f.Share == "" {
			continue
		}
		if service, hostname := model.OtherWriter(j.service.Service, f.Data, j.item.NodeID); service != "" {
			j.otherWriters[f.Data] = volume.Describe(service, hostname)
		}
	}
}

// recheckWriters adds the tasks that Swarm has started during the copy.
func (r *backupRun) recheckWriters(ctx context.Context, j *job) error {
	if j.pause == noPause || !slices.ContainsFunc(j.found, func(f node.Found) bool { return f.Share != "" }) {
		return nil
	}
	now, err := r.Editor.Workloads(ctx)
	if err != nil {
		return fmt.Errorf("list the tasks that write to the share: %w", err)
	}
	j.findOtherWriters(workload.New(now))
	return nil
}

// continuesShare reports whether b has only shared data that the job has taken over from the node of b.
func (r *backupRun) continuesShare(j *job, b *volumes.Backup) bool {
	if n, isListed := r.Node(b.NodeID); isListed && !n.Ready { // only that node can remove its backups
		return false
	}
	if r.isLeft(b) {
		return false
	}
	there := volume.ItemOf(j.service, workload.Home{NodeID: b.NodeID})
	return len(b.Parts) > 0 && !slices.ContainsFunc(b.Parts, func(p volumes.Part) bool {
		staysThere := there != nil && slices.Contains(there.Data, p.Data) && !r.copiedElsewhere[shareUse{j.service, there, p.Data}]
		return staysThere || p.Ambiguous || !p.Shared || !j.Backup.Covers(p.Data) || !r.Inventory.BelongsToShare(j.service, p.Data)
	})
}
