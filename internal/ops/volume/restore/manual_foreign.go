package restore

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// readSource reads the backups of a service, and returns the name of the service that gets them.
func (r *manualRestore) readSource(ctx context.Context, service string) (into string, err error) {
	cluster := cmp.Or(r.Cluster, r.Self.ClusterID)
	if k := r.Host.Kit(); k != nil {
		cluster = cmp.Or(r.Cluster, k.Cluster)
	}
	into = cmp.Or(r.IntoService, service)
	switch {
	case cluster != r.Self.ClusterID || into != service || r.IntoVolume != "" || r.Timeline != "":
	case r.Inventory.Service(service) != nil || r.IsService(service):
		return service, r.readOwnBackups(ctx)
	default:
		return service, nil
	}
	if r.IntoVolume != "" {
		if into, err = r.includeVolume(ctx); err != nil {
			return "", err
		}
	}
	r.origin = cmp.Or(service, "/")
	if r.Index, err = volume.ReadIndexWith(ctx, r.Host, cluster, r.Cache); err != nil {
		return "", err
	}
	if cluster == r.Self.ClusterID && r.Timeline == "" {
		r.LimitToOwn(r.Index)
	} else if err := volume.FollowChosen(ctx, r.Host, r.Index, r.origin, r.Timeline, r.At); err != nil {
		return "", err
	}
	if r.At, err = pointInTime(ctx, r.Swarm, r.Index, r.origin, r.Options); err != nil {
		return "", err
	}
	target, _ := find.First(r.Inventory.Model.Services(), func(s workload.Service) bool { return s.Name == into || s.ID == into })
	if r.foreignImages, err = r.Index.ImagesNamed(ctx, r.origin, target.Image, r.At); err != nil {
		return "", err
	}
	if r.foreign, err = r.Index.Newest(ctx, r.origin, r.At); err != nil {
		return "", err
	}
	if r.foreign, err = withBorrowed(ctx, r.Swarm, r.Index, r.origin, r.At, r.foreign); err != nil {
		return "", err
	}
	if s := r.Inventory.Service(into); s != nil && len(s.Items) == 0 {
		err = r.addHome(s)
	}
	return into, err
}

// readOwnBackups also reads the backups after At, because only those know which data is in doubt now.
func (r *manualRestore) readOwnBackups(ctx context.Context) error {
	model := r.Inventory.Model
	if err := r.ReadBackups(ctx, r.At); err != nil || r.At.IsZero() {
		return err
	}
	notes := slices.Clone(r.Index.Notes)
	newest, err := r.Index.Newest(ctx, "", time.Time{})
	r.Index.Notes = notes
	r.prepared.latest = inventory.New(model, newest)
	return err
}

// includeVolume returns the name of a service that stands for the volume.
func (r *manualRestore) includeVolume(ctx context.Context) (string, error) {
	var p workload.Policy
	if strings.Contains(r.IntoVolume, "/") || p.AddInclusion(r.IntoVolume) != nil {
		return "", host.Usagef("--into-volume %q is not the name of a volume. For a directory, use --target", r.IntoVolume)
	}
	r.Included = p.Include
	if err := r.Refresh(ctx); err != nil {
		return "", err
	}
	return r.Inventory.Services[len(r.Inventory.Services)-1].Name, nil
}

// addHome chooses the node for a volume, or for a service without tasks.
func (r *manualRestore) addHome(s *inventory.Service) error {
	names := []string{r.On}
	if b, _, err := r.pick(r.foreign, r.From); r.On == "" && err == nil && s.IsIncluded() {
		names = []string{b.NodeID, b.Hostname, r.Self.NodeID}
	} else if r.On == "" && (len(r.Nodes) == 1 || s.IsIncluded()) {
		names = []string{r.Self.NodeID}
	}
	n, found := readyNode(r.Swarm, names...)
	if !found {
		return host.Usagef("%s has no node yet: name a ready one with --on", describeTarget(s))
	}
	all, _ := r.Inventory.Model.DataOn(s.Name, n.ID)
	for _, d := range all {
		d.Source = strings.ReplaceAll(d.Source, workload.AnySlot, "1")
		r.Inventory.Add(s, n, d)
	}
	return nil
}

// planForeign is planStep for the backups of another service or swarm.
func (r *manualRestore) planForeign(s *inventory.Service, home workload.Home) (*Step, error) {
	from := r.From
	if from == "" && len(homesOf(s)) > 1 {
		from = home.Hostname
	}
	b, skipped, err := r.pick(r.foreign, from)
	if err != nil {
		return nil, volume.ServiceError(r.Index, r.origin, err)
	}
	names, err := r.matchMounts(s, home, b)
	if err != nil {
		return nil, err
	}
	target, err := r.targetOf(s, home)
	renamed := b.Renamed(names)
	if r.IntoVolume != "" && b.Dump != "" { // the part has only files
		renamed.Dump = ""
		renamed.Method = workload.Live
	}
	step := r.newStep(s, home, target, renamed)
	step.Skipped = skipped
	step.names = names
	origin := []string{fmt.Sprintf("Service %s has made that backup on %s, from %s.", b.Service, b.Hostname, b.Mounts())}
	if b.Cluster != r.Self.ClusterID {
		origin = append(origin, fmt.Sprintf("It belongs to another swarm, with the ID %s.", b.Cluster))
	}
	for _, p := range b.Parts {
		if _, isMatched := names[p.Data]; !isMatched && r.IntoVolume == "" {
			origin = append(origin, fmt.Sprintf("Its %s is not restored, because service %s has no such mount.", p.Data, s.Name))
		}
	}
	if from == "" {
		origin = append(origin, otherNodes(r.foreign, b)...)
	}
	step.Origin = strings.Join(origin, " ")
	return step, err
}

// matchMounts returns the data of a home that each part of b fills: the one at the same path in the container, or
// else the one with the same name, or else the only one.
func (r *manualRestore) matchMounts(s *inventory.Service, home workload.Home, b *volumes.Backup) (map[workload.Data]workload.Data, error) {
	if r.IntoVolume != "" {
		p, err := r.choosePart(b)
		return map[workload.Data]workload.Data{p.Data: home.Data[0]}, err
	}
	names := map[workload.Data]workload.Data{}
	free := slices.Clone(home.Data)
	samePath := func(p volumes.Part, d workload.Data) bool { return p.Target == path.Clean(s.MountOf(d).Target) }
	for _, fits := range []func(volumes.Part, workload.Data) bool{
		func(p volumes.Part, d workload.Data) bool { return p.Data == d && samePath(p, d) },
		func(p volumes.Part, d workload.Data) bool { return !p.Idle && samePath(p, d) },
		samePath,
		func(p volumes.Part, d workload.Data) bool { return p.Data == d },
		func(volumes.Part, workload.Data) bool { return len(b.Parts) == 1 && len(home.Data) == 1 },
	} {
		for _, p := range b.Parts {
			i := slices.IndexFunc(free, func(d workload.Data) bool { return fits(p, d) && (!p.File || d.Kind == workload.Bind) })
			if _, isMatched := names[p.Data]; i >= 0 && !isMatched {
				names[p.Data] = free[i]
				free = slices.Delete(free, i, i+1)
			}
		}
	}
	for _, p := range b.Parts {
		if _, isMatched := names[p.Data]; !isMatched && (len(names) == 0 || p.Dumped != "") {
			return nil, host.Usagef("service %s has no mount at %s for %s of the backup", s.Name, b.PathOf(p), p.Data)
		}
	}
	return names, nil
}

func (r *manualRestore) choosePart(b *volumes.Backup) (volumes.Part, error) {
	var paths []string
	parts := slices.DeleteFunc(slices.Clone(b.Parts), func(p volumes.Part) bool {
		paths = append(paths, b.PathOf(p))
		return len(r.Mounts) > 0 && !slices.ContainsFunc(r.Mounts, func(name string) bool {
			return name == "" || slices.Contains([]string{p.Source, b.PathOf(p)}, path.Clean(name))
		})
	})
	switch {
	case len(parts) != 1:
		return volumes.Part{}, host.Usagef("the backup has %s: choose one of them with --mount", words.List(paths))
	case volumes.IsLoadedInto(b.Method, b.Parts, parts[0].Data):
		return volumes.Part{}, host.Usagef("the backup is a dump, which needs a server to load it: use --into-service, or take the dump with --target")
	case parts[0].File:
		return volumes.Part{}, host.Usagef("%s is a single file: take it with --target", parts[0].Data)
	}
	return parts[0], nil
}
