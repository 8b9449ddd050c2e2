package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// The labels of the steps that list what the backups will contain.
const (
	DataLabel  = "Data"
	ImageLabel = "Image"
)

// dataHost is this node's view of the data.
type dataHost interface {
	Workloads(ctx context.Context) (workload.Swarm, error)
	EditPolicy(ctx context.Context, edit func(*workload.Policy) error) (changed bool, err error)
	Containers(ctx context.Context) ([]engine.Container, error)
	Propose(ctx context.Context, data []workload.Data, images map[string]string) (node.Result, error)
}

type localData struct {
	*engine.Client
	node.Node
}

// findData applies the policy and the labels to this manager. With a kit, a missing restic is only a warning: a
// recovered manager needs its own backups first.
func (r *run) findData(ctx context.Context) error {
	swarm, err := r.data.Workloads(ctx)
	if err != nil && r.Answers.Volumes != "" {
		return err
	} else if err != nil {
		r.warnf("cannot determine whether a service requests backups of its data: %v", err)
	}
	isDefault := err == nil && r.takesDefaultPolicy(ctx, swarm.Policy)
	if isDefault {
		r.Answers.Volumes = workload.AllData
	}
	if err := r.chooseVolumes(ctx, swarm); err != nil {
		return err
	}
	swarm.Policy.Volumes = cmp.Or(r.Answers.Volumes, swarm.Policy.Volumes)
	r.manager.HasVolumes = swarm.Policy.Volumes == workload.AllData
	r.result.Volumes = swarm.Policy.Volumes
	need := ""
	isRequired := r.Answers.Volumes == workload.AllData && !isDefault
	if r.manager.HasVolumes {
		need = "the policy covers all data"
	}
	for _, s := range workload.New(swarm).DataServices() {
		r.manager.HasVolumes = r.manager.HasVolumes || s.Requested()
		r.result.Unprotected = r.result.Unprotected || s.Action == workload.NotRequested || s.Action == workload.Invalid
		if s.Policy != nil && slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.NodeID == r.node.NodeID }) {
			need = fmt.Sprintf("%s has data of the service %s", r.node.Hostname, s.Name)
			isRequired = isRequired || !isDefault || !s.ByPolicy
		}
	}
	if need == "" {
		return nil
	}
	if err = r.findRestic(ctx); err != nil && isRequired && r.Kit == nil {
		return fmt.Errorf("%s: %w", need, err)
	} else if err != nil {
		r.warnf("%s: %v. Until restic is installed, no data on this node is backed up", need, err)
	}
	return nil
}

// takesDefaultPolicy reports whether this is the first setup of a swarm, and nobody says or is asked which data to back up.
func (r *run) takesDefaultPolicy(ctx context.Context, p workload.Policy) bool {
	isNewSwarm := r.isFirst() && r.Kit == nil && !r.recovered() && p.Volumes == "" && p.Err == nil
	if !isNewSwarm || r.namesData() || r.Offer != nil {
		return false
	}
	first, _ := readClaim(ctx, r.engine) // claimFirst reports an error, before the policy is set
	return first.NodeID == "" || first.NodeID == r.node.NodeID
}

// namesData reports whether the flags say what to back up. The default would allow more than the paths that they name.
func (r *run) namesData() bool { return r.Answers.Volumes != "" || len(r.Answers.BindPaths) > 0 }

// warnOfDroppedPaths is for the remedies that name only the path that is missing.
func (r *run) warnOfDroppedPaths() {
	for _, path := range r.host.Config.Volumes.BindPaths {
		if !slices.ContainsFunc(r.plan.Config.Volumes.BindPaths, func(dir string) bool { return volumes.IsWithin(filepath.Clean(path), filepath.Clean(dir)) }) {
			r.warnf("volumes.bind_paths no longer has %s, because --bind-path replaces that list. To keep the path, name it with a further --bind-path", path)
		}
	}
}

// chooseVolumes shows what the policy for all data covers, if that is chosen, in effect, or on offer.
func (r *run) chooseVolumes(ctx context.Context, swarm workload.Swarm) error {
	chosen := cmp.Or(r.Answers.Volumes, swarm.Policy.Volumes)
	swarm.Policy.Volumes = workload.AllData
	inv := inventory.New(workload.New(swarm), nil)
	isOffered := chosen == "" && r.Offer != nil && (r.isFirst() || len(inv.Services) > 0)
	if chosen != workload.AllData && !isOffered {
		return nil
	}
	paths, err := r.showData(ctx, inv)
	if err != nil {
		return err
	}
	if isOffered {
		if r.Answers.Volumes, err = r.Offer(ctx); err != nil || r.Answers.Volumes != workload.AllData {
			return err
		}
	}
	r.manager.TaskBinds = true
	r.manager.ProposedPaths = paths
	return nil
}

// showData lists the data of each service, and returns the paths that this node needs. Only the data on this node can be
// measured, because the others may have no agent yet.
func (r *run) showData(ctx context.Context, x *inventory.Inventory) (paths []string, err error) {
	var local []workload.Data
	for _, s := range x.Services {
		for _, it := range s.Items {
			if it.NodeID == r.node.NodeID {
				local = append(local, s.Wanted(it)...)
			}
		}
		if s.IsIncluded() {
			local = append(local, s.LocalData()...)
		}
	}
	found, err := r.data.Propose(ctx, local, x.ImagesToFind(r.node.NodeID))
	if err != nil {
		return nil, err
	}
	for _, s := range x.Services {
		if s.Policy == nil {
			r.progressf("Excluded", "%s is left out, because %s", s.Name, cmp.Or(s.Exclusion, "it is a job, or its labels are wrong"))
		}
		for _, it := range s.Items {
			for _, d := range s.Wanted(it) {
				if i := slices.IndexFunc(found.Found, func(f node.Found) bool { return f.Data == d }); i >= 0 && it.NodeID == r.node.NodeID && s.Policy != nil {
					f := found.Found[i]
					r.showFound(s.Name, f, s.Policy, x.Model.IsChosen(s.Service, d))
					if f.Share != "" && !s.MountOf(d).IsShareVolume() && !isUsedElsewhere(x, d, it.NodeID) {
						r.shared = append(r.shared, workload.SharedData{Data: d, Share: f.Share})
					}
				} else {
					r.progressf(DataLabel, "%s: %s on %s, which its own setup measures", s.Name, d, it.Hostname)
				}
			}
		}
	}
	r.showShareVolumes(x.Model)
	for _, it := range x.Images(map[string][]volumes.FoundImage{r.node.NodeID: found.Images}) {
		if it.Found != nil && !x.Model.Policy().ExcludesImage(it.Service.Image) {
			r.progressf(ImageLabel, "%s: %s, %s, saved once, because no outside registry is known to have it", it.Service.Name, it.Service.Image, units.Size(it.Found.Size))
		}
	}
	return r.showRest(found), nil
}

// isUsedElsewhere reports whether another node has data under this name. Only a backup can ask whether it is the same.
func isUsedElsewhere(x *inventory.Inventory, d workload.Data, nodeID string) bool {
	return slices.ContainsFunc(x.Services, func(s *inventory.Service) bool {
		return slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.NodeID != nodeID && slices.Contains(h.Data, d) })
	})
}

// showShareVolumes lists the volumes on shares that the operator has neither chosen nor excluded.
func (r *run) showShareVolumes(model *workload.Model) {
	policy := model.Policy()
	for _, s := range model.Services() {
		for _, m := range s.Remote() {
			isExcluded := model.Exclusion(s) != "" || policy.ExcludesTarget(s.Name, m.Target) || policy.Excludes("mount", m.Source)
			if m.IsShareVolume() && !isExcluded {
				r.progressf(DataLabel, "%s: volume %s is on a share. To back it up, run %s", s.Name, m.Source, inventory.ShareCommand(m.Source))
			}
		}
	}
}

func (r *run) showFound(owner string, f node.Found, policy *workload.BackupPolicy, isChosen bool) {
	err := f.Err()
	switch {
	case err != nil && isChosen && (f.Share != "" || f.Kind == workload.Volume):
		r.progressf(DataLabel, "%s: %s, on a share that the policy covers", owner, f.Data)
	case errors.Is(err, node.ErrNotAllowed) && f.Share != "":
		r.warnf("%s: %s is on a share. To back it up, run %s once on a manager", owner, f.Data, inventory.ShareCommand(f.Share))
	case err != nil:
		r.warnf("%s: %s is left out: %v", owner, f.Data, err)
	case f.SearchTruncated:
		r.progressf(DataLabel, "%s: %s, more than %s; %s", owner, f.Data, units.Size(f.Size), volumebackup.DescribeMethod(f, policy))
	default:
		r.progressf(DataLabel, "%s: %s, %s; %s", owner, f.Data, units.Size(f.Size), volumebackup.DescribeMethod(f, policy))
	}
}

// showRest lists the containers outside the swarm, and returns the paths that volumes.bind_paths should allow.
func (r *run) showRest(found node.Result) (paths []string) {
	for _, c := range found.Outside {
		r.progressf("Outside", "the container %s is not part of the swarm, so a recovery does not start it", c.Name)
	}
	for _, f := range found.Found {
		if f.OnHost && f.Shared == "" && f.Err() == nil {
			paths = append(paths, f.Path)
		}
	}
	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	if len(paths) > 0 {
		r.progressf("Paths", "backups on this node need %s, and later any path that a container mounts", strings.Join(paths, ", "))
	}
	return paths
}

// findWorkerData sees only the containers, because a worker can read neither the services nor the policy.
func (r *run) findWorkerData(ctx context.Context) error {
	isConfigured := slices.ContainsFunc([]string{"stores", "volumes.task_binds", "volumes.bind_paths"}, r.manager.Has)
	if isNew := !isConfigured && !r.host.HasRunAgent() && r.Node == nil; isNew && !r.namesData() {
		r.Answers.Volumes = workload.AllData
	}
	switch r.Answers.Volumes {
	case "":
		return nil
	case workload.AllData:
	default:
		return host.Usagef("%s is a worker. Run `swarmdr setup --volumes %s` on a manager", r.node.Hostname, r.Answers.Volumes)
	}
	containers, err := r.data.Containers(ctx)
	if err != nil {
		return err
	}
	var data []workload.Data
	owners := map[workload.Data]string{}
	for _, c := range containers {
		for _, d := range node.DataOf(c) {
			if service, _, _ := strings.Cut(c.Name, "."); c.ServiceID != "" && owners[d] == "" && !node.IsAnonymous(d.Source) {
				data, owners[d] = append(data, d), service
			}
		}
	}
	found, err := r.data.Propose(ctx, data, nil)
	for _, f := range found.Found {
		if f.Share != "" && errors.Is(f.Err(), node.ErrNotAllowed) { // a worker cannot read the policy
			r.progressf(DataLabel, "%s: %s, on a share. `swarmdr status` on a manager shows whether the policy covers it", owners[f.Data], f.Data)
			continue
		}
		r.showFound(owners[f.Data], f, &workload.BackupPolicy{Method: workload.Live, Automatic: true, ShortPause: workload.DefaultShortPause}, false)
	}
	r.manager.TaskBinds, r.manager.ProposedPaths, r.result.Volumes = true, r.showRest(found), workload.AllData
	return err
}

// setPolicy precedes the first backup, so that the snapshot has the policy.
func (r *run) setPolicy(ctx context.Context) error {
	if len(r.shared) > 0 {
		_, err := r.data.EditPolicy(ctx, func(p *workload.Policy) error {
			p.Runs.NoteShared(r.shared...)
			return nil
		})
		if err != nil {
			return err
		}
	}
	if r.Answers.Volumes == "" {
		return nil
	}
	changed, err := r.data.EditPolicy(ctx, func(p *workload.Policy) error {
		p.Volumes = r.Answers.Volumes
		return nil
	})
	if changed {
		r.result.Changed = true
		r.result.FirstBackups = true
		r.progressf("Policy", "volumes: %s, for the whole swarm. See `swarmdr volume policy`", r.Answers.Volumes)
	}
	return err
}
