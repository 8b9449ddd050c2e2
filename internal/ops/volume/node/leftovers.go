package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// lastWriteTimeout bounds the search in all data together.
const lastWriteTimeout = 5 * time.Second

// Leftover is a volume or a path that the services of a swarm have left on a replaced host.
type Leftover struct {
	workload.Data
	// Path has no symbolic links. It is empty for shared storage.
	Path string `json:"path,omitempty"`
	// Services is empty if no container and no record shows them.
	Services []string `json:"services,omitempty"`
	// Containers use the data, and are no tasks.
	Containers []string `json:"containers,omitempty"`
	// LastWrite and LastBackup are zero if they are not known.
	LastWrite  time.Time `json:"last_write,omitzero"`
	LastBackup time.Time `json:"last_backup,omitzero"`
	// IsShared means that the data is not on this host's disk.
	IsShared bool `json:"shared,omitempty"`
	// HasWriter means that a running container can write to the data.
	HasWriter bool `json:"has_writer,omitempty"`
	// IsExcluded means that the backups leave the data out on purpose.
	IsExcluded bool `json:"excluded,omitempty"`
	// CurrentOn names the host on which the swarm is known to have the data now. Only then is this copy stale.
	CurrentOn string `json:"current_on,omitempty"`
	// IsMovable means that renaming Path affects only the services.
	IsMovable bool `json:"movable"`
	// DataRoot is Docker's data root, if the data is a volume inside it.
	DataRoot string `json:"-"`
	// Uses are the mounts of the remaining tasks.
	Uses []LeftoverUse `json:"-"`

	// isWritten means that a task has mounted it writable, even if that task has stopped.
	isWritten bool
}

// LeftoverUse has the names by which a policy can exclude a mount.
type LeftoverUse struct{ Service, Stack, Target string }

// LeftoverSource is the dockerd of a replaced host.
type LeftoverSource interface {
	AllContainers(ctx context.Context) ([]engine.Container, error)
	VolumeNames(ctx context.Context) ([]string, error)
	Volume(ctx context.Context, name string) (*engine.Volume, error)
}

// FindLeftovers lists the data of services from this host's backups, containers and volumes. It needs no swarm, and
// writes nothing. After an error, the list is incomplete.
func FindLeftovers(ctx context.Context, h *host.Host, docker LeftoverSource, backups []*volumes.Backup) ([]Leftover, error) {
	w := &worker{Node: Node{Host: h}}
	s := leftoverSearch{found: map[workload.Data]*Leftover{}, mounts: readMounts()}
	s.dataRoot = cmp.Or(h.EngineSettings(ctx).DataRoot, "/var/lib/docker")
	s.own = append(w.ownDirs(), h.Options().ConfigPath(), s.dataRoot)
	s.addBackups(backups)
	errs := []error{s.addContainers(ctx, docker), s.addVolumes(ctx, docker)}
	var all []Leftover
	add := func(l Leftover) {
		isData, err := s.inspect(&l)
		errs = append(errs, err)
		if isData {
			all = append(all, l)
		}
	}
	for _, l := range slices.SortedFunc(maps.Values(s.found), func(a, b *Leftover) int { return cmp.Compare(a.String(), b.String()) }) {
		add(*l)
	}
	for _, marker := range w.stateFiles(taskBindsDir + "*") {
		text, _ := os.ReadFile(statePath(h, marker)) // an empty path is skipped
		path := string(text)
		if path != "" && !slices.ContainsFunc(all, func(l Leftover) bool { return l.Path == path || l.Source == path }) {
			add(*s.at(workload.Data{Kind: workload.Bind, Source: path}))
		}
	}
	deadline := time.Now().Add(lastWriteTimeout)
	for i, l := range all {
		if l.Path != "" {
			all[i].LastWrite = s.lastWrite(ctx, l.Path, time.Until(deadline)/time.Duration(len(all)-i))
		}
	}
	return all, cmp.Or(errs...)
}

type leftoverSearch struct {
	found    map[workload.Data]*Leftover
	mounts   mountTable
	dataRoot string
	// own has the paths of swarmdr and Docker.
	own []string
	// outside has the containers that are no tasks.
	outside []engine.Container
}

func (s *leftoverSearch) at(d workload.Data) *Leftover {
	l := &Leftover{Data: d}
	if d.Kind == workload.Bind {
		l.Source = filepath.Clean(d.Source)
		l.Path = l.Source
		l.IsMovable = true
	}
	if s.found[l.Data] == nil {
		s.found[l.Data] = l
	}
	return s.found[l.Data]
}

func (s *leftoverSearch) use(d workload.Data, service string) *Leftover {
	l := s.at(d)
	l.Services = slices.Compact(slices.Sorted(slices.Values(append(l.Services, service))))
	return l
}

func (s *leftoverSearch) addBackups(backups []*volumes.Backup) {
	for _, b := range backups {
		for _, d := range b.Excluded {
			s.use(d, b.Service).IsExcluded = true
		}
		for _, o := range b.Omitted {
			s.use(o.Data, b.Service)
		}
		for _, p := range b.Parts {
			l := s.use(p.Data, b.Service)
			l.IsShared = l.IsShared || p.Shared
			if len(b.Suspect) == 0 && b.Started.After(l.LastBackup) {
				l.LastBackup = b.Started
			}
		}
	}
}

func (s *leftoverSearch) addContainers(ctx context.Context, docker LeftoverSource) error {
	containers, err := docker.AllContainers(ctx)
	for _, c := range containers {
		if c.ServiceID == "" {
			s.outside = append(s.outside, c)
			continue
		}
		for _, m := range c.Mounts {
			d := workload.Data{Kind: workload.Volume, Source: m.Volume}
			if m.Volume == "" {
				d = workload.Data{Kind: workload.Bind, Source: m.Path}
			}
			l := s.use(d, c.Service)
			l.Uses = append(l.Uses, LeftoverUse{c.Service, c.Stack, m.Target})
			l.isWritten = l.isWritten || m.Writable
			l.HasWriter = l.HasWriter || (m.Writable && !c.Stopped)
		}
	}
	return err
}

var anonymousVolume = regexp.MustCompile(`^[0-9a-f]{64}$`)

func (s *leftoverSearch) addVolumes(ctx context.Context, docker LeftoverSource) error {
	names, err := volumeNames(ctx, docker.VolumeNames)
	if err != nil {
		for d, l := range s.found {
			l.Path = cmp.Or(l.Path, filepath.Join(s.dataRoot, "volumes", d.Source, "_data"))
		}
		return err
	}
	var skipped error
	for _, name := range slices.DeleteFunc(names, anonymousVolume.MatchString) {
		if len(mountsOfVolume(mounts.Read(), name).Check(ctx, mounts.GlanceTimeout)) > 0 {
			s.at(workload.Data{Kind: workload.Volume, Source: name}).IsShared = true
			continue
		}
		v, err := docker.Volume(ctx, name)
		if err != nil {
			return err
		}
		if v == nil || v.Options["type"] == "tmpfs" {
			continue
		}
		l := s.at(workload.Data{Kind: workload.Volume, Source: name})
		switch bound := workload.BoundDirectory(v.Options); {
		case v.Driver != "local" || workload.IsShareVolume(v.Options):
			l.IsShared = true
		case bound != "":
			l.Path = filepath.Clean(bound)
			l.IsMovable = true
		case v.Options["device"] != "":
			skipped = fmt.Errorf("the volume %s is on a device that only Docker mounts", name)
		default:
			l.Path = v.Mountpoint
			l.DataRoot = filepath.Join(v.Mountpoint, "../../..")
			l.IsMovable = true
		}
	}
	return skipped
}

// systemDirectory matches the paths that may have a service's data, but that the host may need too.
var systemDirectory = regexp.MustCompile(`^/(etc|usr|boot|s?bin|lib(64)?|snap|var/log|var/lib/(containerd|dpkg|rpm|systemd))(/|$)|` +
	`^/(root|home(/[^/]+)?|opt|srv|mnt|media|var/(cache|spool))$|/\.ssh(/|$)`)

func (l *Leftover) isHostPath() bool {
	return workload.IsHostPath(l.Path) || workload.ReadsHostLogs(l.Path, !l.isWritten && l.LastBackup.IsZero())
}

// inspect completes l, and reports whether it is data of a service.
func (s *leftoverSearch) inspect(l *Leftover) (isData bool, err error) {
	if filepath.IsAbs(l.Path) && !s.isOnShare(l.Path) { // a share may hang
		if l.isHostPath() {
			return false, nil
		}
		if l.Path, err = resolve(l.Path); err != nil {
			return false, err
		}
		if s.mounts.at(l.Path).kind == "autofs" {
			s.mounts = append(s.mounts, mountAt(l.Path))
		}
	}
	exports, _ := os.ReadFile(exportsFile) // most hosts export nothing
	isExported := filepath.IsAbs(l.Path) && !s.isOnShare(l.Path) && exportedShare(string(exports), s.mounts, l.Path) != share{}
	l.IsShared = !isExported && (l.IsShared || s.isOnShare(l.Path))
	if l.IsShared {
		l.Path = ""
		l.IsMovable = false
		return true, nil
	}
	if !filepath.IsAbs(l.Path) || l.isHostPath() {
		return false, nil
	}
	info, err := os.Lstat(l.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
		return false, err
	}
	l.Containers = s.outsideUsers(l)
	hasMount := s.mounts.at(l.Path).point == l.Path || len(s.mounts.inside(l.Path)) > 0
	belongsToHost := l.DataRoot == "" && (systemDirectory.MatchString(l.Path) || s.touchesOwn(l.Path))
	isLocal := mounts.IsLocal(s.mounts.at(l.Path).kind) && !isExported
	l.IsMovable = l.IsMovable && isLocal && !hasMount && !belongsToHost && len(l.Containers) == 0
	return len(l.Services) > 0 || len(l.Containers) == 0, nil
}

func (s *leftoverSearch) isOnShare(path string) bool {
	return workload.IsSharedFileSystem(s.mounts.at(path).kind)
}

func (s *leftoverSearch) touchesOwn(path string) bool {
	return slices.ContainsFunc(s.own, func(own string) bool {
		if !s.isOnShare(own) {
			own, _ = resolve(own) // an empty path matches nothing
		}
		return volumes.IsWithin(own, path) || volumes.IsWithin(path, own)
	})
}

func (s *leftoverSearch) outsideUsers(l *Leftover) (names []string) {
	uses := func(m engine.ContainerMount) bool {
		return m.Volume == l.Source || volumes.IsWithin(m.Path, l.Source) || s.mounts.placeOf(l.Path).contains(s.mounts.placeOf(m.Path))
	}
	for _, c := range s.outside {
		if slices.ContainsFunc(c.Mounts, uses) {
			names = append(names, c.Name)
		}
	}
	return names
}

// lastWrite returns the zero time unless it has seen all files.
func (s *leftoverSearch) lastWrite(ctx context.Context, root string, timeout time.Duration) (last time.Time) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	mounted := s.mounts.inside(root)
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains(mounted, path) && s.isOnShare(path) {
			return fs.SkipDir
		}
		if info, err := entry.Info(); err == nil && info.ModTime().After(last) { // a running task may remove files
			last = info.ModTime()
		}
		return ctx.Err()
	})
	if err != nil {
		return time.Time{}
	}
	return last.UTC()
}
