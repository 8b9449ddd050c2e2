package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Files is the contents of one backup. Reading them needs no swarm.
type Files struct {
	Backup *volumes.Backup
	// Entries are ordered by path. They have the paths that the container sees, and restic.DumpFile for a dump.
	Entries []File

	repository *restic.Repository
	// dirs has the directories of the backup by path, including those that no pattern matches.
	dirs map[string]File
}

// File is an entry of a backup.
type File struct {
	restic.Entry
	// snapshot and stored are where restic has it.
	snapshot, stored string
}

// ReadFiles lists the entries of a service's backup that match a pattern of workload.MatchesFile, or all of them. Of the
// options, it uses Source, Cluster, Timeline, From and Suspect. A pattern without a match is an error.
func ReadFiles(ctx context.Context, h *host.Host, service string, patterns []string, o Options) (*Files, error) {
	index, err := volume.ReadIndexWith(ctx, h, o.Cluster, health.RecordCache(h))
	if err != nil {
		return nil, err
	}
	if err := volume.FollowChosen(ctx, h, index, cmp.Or(service, "/"), o.Timeline, o.At); err != nil {
		return nil, err
	}
	if o.Timeline != "" {
		if s := volume.ManagedSwarm(ctx, h, index.Cluster()); s != nil {
			if o.At, err = pointInTime(ctx, s, index, cmp.Or(service, "/"), o); err != nil {
				return nil, err
			}
		}
	}
	newest, err := index.Newest(ctx, cmp.Or(service, "/"), o.At)
	if err == nil && mayUseShare(newest) {
		if s := volume.ManagedSwarm(ctx, h, index.Cluster()); s != nil {
			newest, err = withBorrowed(ctx, s, index, service, o.At, newest)
		}
	}
	for _, text := range slices.Concat(index.Warnings, index.Notes) {
		h.Noticef("warning: %s", text)
	}
	if err != nil {
		return nil, err
	}
	b, skipped, err := o.pick(newest, o.From)
	if err != nil {
		return nil, volume.ServiceError(index, service, err)
	}
	h.Noticef("%s", strings.Join(slices.Concat([]string{fmt.Sprintf("Reading %s, made on %s.", b, b.Hostname)}, cautions(b, skipped, ""), otherNodes(newest, b)), " "))
	f := &Files{Backup: b}
	if f.repository, err = o.Open(ctx, h, index, b); err != nil {
		return nil, err
	}
	if err := f.list(ctx); err != nil {
		return nil, err
	}
	return f, f.keep(patterns)
}

func mayUseShare(own []*volumes.Backup) bool {
	return len(own) == 0 || slices.ContainsFunc(own, func(b *volumes.Backup) bool {
		return slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return p.Shared })
	})
}

// withBorrowed adds the backups that another service has made of the shared data of a service.
func withBorrowed(ctx context.Context, s *volume.Swarm, index *volumes.Index, service string, by time.Time, own []*volumes.Backup) ([]*volumes.Backup, error) {
	if !mayUseShare(own) || index.Cluster() != s.Self.ClusterID || s.Inventory.Service(service) == nil {
		return own, nil
	}
	all, err := index.Newest(ctx, "", by)
	if err != nil {
		return nil, err
	}
	found := cmp.Or(inventory.New(s.Inventory.Model, all).Service(service), &inventory.Service{})
	for _, it := range found.Items {
		for _, b := range []*volumes.Backup{it.Backup, it.Good} {
			if b != nil && b.Service != found.Name {
				own = append(own, b)
			}
		}
	}
	return own, nil
}

// pick returns the newest backup of a node, and the newer one that it has skipped as suspect. The default is the node
// on which the data was last in use, because any other may merely have a volume with the same name.
func (o Options) pick(newest []*volumes.Backup, from string) (b, skipped *volumes.Backup, err error) {
	all := volumes.NewestFirst(newest)
	if from == "" {
		slices.SortStableFunc(all, func(a, b *volumes.Backup) int { return b.LastUse().Compare(a.LastUse()) })
	}
	for _, one := range all {
		switch {
		case from == "" && !one.WasUsed() && all[0].WasUsed():
		case from != "" && one.Hostname != from && one.NodeID != from:
		case len(one.Suspect) == 0 || o.Suspect:
			return one, skipped, nil
		default:
			skipped = cmp.Or(skipped, one)
		}
	}
	if skipped != nil {
		return nil, nil, noGoodBackup(skipped)
	}
	return nil, nil, o.noBackup(from)
}

func noGoodBackup(suspect *volumes.Backup) error {
	return fmt.Errorf("%w, and the last good one is gone: %s. Add --suspect to restore it anyway", volume.ErrSuspect, strings.Join(suspect.Suspect, "; "))
}

func (o Options) noBackup(from string) error {
	err := volume.ErrNoBackup
	if from != "" {
		err = fmt.Errorf("%w from %s", err, from)
	}
	if o.At.IsZero() {
		return err
	}
	return fmt.Errorf("%w that had finished by %s", err, units.Time(o.At))
}

// otherNodes returns a sentence if nodes other than b's node have backups.
func otherNodes(all []*volumes.Backup, b *volumes.Backup) []string {
	var names []string
	for _, other := range all {
		if other.Hostname != b.Hostname && !slices.Contains(names, other.Hostname) {
			names = append(names, other.Hostname)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"There are also backups from " + words.ListSome(names, 5) + ", which --from chooses."}
}

// add lists the entries below some paths of a snapshot under the path shown. If kept is not nil, it has those to list.
func (f *Files) add(ctx context.Context, id string, stored []string, shown string, kept map[string]bool) error {
	entries, err := f.repository.ListExactly(ctx, id, stored)
	for _, e := range entries {
		top, found := find.First(stored, func(top string) bool { return volumes.IsWithin(e.Path, top) })
		if found && e.Path == path.Clean(e.Path) && (kept == nil || kept[e.Path]) {
			file := File{e, id, e.Path}
			file.Path = path.Join("/", shown, e.Path[len(top):])
			f.Entries = append(f.Entries, file)
		}
	}
	return err
}

// addPart adds the later entries first, because the first entry with a path counts.
func (f *Files) addPart(ctx context.Context, p volumes.Part) error {
	shown := f.Backup.PathOf(p)
	if p.ChangesSnapshot != "" {
		if err := f.add(ctx, p.ChangesSnapshot, p.ChangesPaths(), shown, nil); err != nil {
			return err
		}
	}
	kept, err := p.ReadKept(ctx, f.repository)
	if err != nil {
		return err
	}
	return f.add(ctx, p.Snapshot, p.Paths(), shown, kept)
}

func (f *Files) list(ctx context.Context) (err error) {
	if f.Backup.Dump != "" {
		err = f.add(ctx, f.Backup.Dump, []string{restic.DumpFile}, restic.DumpFile, nil)
	}
	// An inner mount comes first, because it hides what the outer one has at the same path.
	for _, p := range slices.SortedFunc(slices.Values(f.Backup.Parts), func(a, b volumes.Part) int { return len(b.Target) - len(a.Target) }) {
		if err == nil && p.HasFiles() {
			err = f.addPart(ctx, p)
		}
	}
	slices.SortStableFunc(f.Entries, func(a, b File) int { return cmp.Compare(a.Path, b.Path) })
	f.Entries = slices.CompactFunc(f.Entries, func(a, b File) bool { return a.Path == b.Path })
	return err
}

// keep drops the entries that match no pattern. It also tries each pattern as a literal path, because the names of
// uploaded files may contain brackets.
func (f *Files) keep(patterns []string) error {
	matches := func(e File, pattern string) bool {
		return workload.MatchesFile([]string{path.Clean(pattern), restic.Literal(path.Clean(pattern))}, e.Path[1:]) || pattern == "/"
	}
	for _, pattern := range patterns {
		if slices.ContainsFunc(f.Entries, func(e File) bool { return matches(e, pattern) }) {
			continue
		}
		var tops []string
		for _, e := range f.Entries {
			if !slices.ContainsFunc(tops, func(top string) bool { return volumes.IsWithin(e.Path, top) }) {
				tops = append(tops, e.Path)
			}
		}
		return fmt.Errorf("%w %q. It has %s", ErrNoMatch, pattern, words.List(tops))
	}
	isWanted := map[string]bool{}
	f.dirs = map[string]File{}
	for _, e := range f.Entries {
		if e.Type == "dir" {
			f.dirs[e.Path] = e
		}
		if len(patterns) > 0 && !slices.ContainsFunc(patterns, func(pattern string) bool { return matches(e, pattern) }) {
			continue
		}
		for _, suffix := range node.JournalSuffixes { // a database lacks its newest rows without its journal
			isWanted[e.Path+suffix] = isWanted[e.Path+suffix] || suffix == "" || e.Type == "file"
		}
	}
	f.Entries = slices.DeleteFunc(f.Entries, func(e File) bool { return !isWanted[e.Path] })
	return nil
}

// ErrNoMatch means that a backup lacks a requested file.
var ErrNoMatch = errors.New("nothing in the backup matches")
