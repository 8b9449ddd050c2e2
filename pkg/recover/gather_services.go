package recover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// HostNeeds is what services need on a host that participates in a recovery, and may not find.
type HostNeeds struct {
	// NodeID is the node that the host was, and Name is its current name.
	NodeID string `json:"node_id"`
	Name   string `json:"name"`
	// Missing is what the host does not have. Unchecked is what could not be looked up.
	Missing   []workload.Requirement `json:"missing,omitempty"`
	Unchecked []workload.Requirement `json:"unchecked,omitempty"`
}

// hasData reports whether a task may start on the host. A path that could not be checked counts
// as present, because Docker creates a missing volume but rejects a missing path.
func (h HostNeeds) hasData(needed []workload.Data) bool {
	isUnchecked := func(r workload.Requirement) bool { return r.Kind != workload.Bind && slices.Contains(needed, r.Data) }
	return !includesAny(h.Missing, needed) && !slices.ContainsFunc(h.Unchecked, isUnchecked)
}

func includesAny(needs []workload.Requirement, data []workload.Data) bool {
	return slices.ContainsFunc(needs, func(r workload.Requirement) bool { return slices.Contains(data, r.Data) })
}

func requirementsOf(service string, data []workload.Data) (needs []workload.Requirement) {
	for _, d := range data {
		needs = append(needs, workload.Requirement{Service: service, Data: d})
	}
	return needs
}

// gatherServices reads the services from state, or from a swarm with a quorum, and looks for what
// they need on this host and on the named ones.
func (e *Evidence) gatherServices(ctx context.Context, o GatherOptions) error {
	swarm, err := e.readWorkloads(ctx, o)
	if err != nil && e.Serving != nil {
		return fmt.Errorf("read the services: %w", err)
	}
	e.servicesErr = err
	if err != nil || len(swarm.Services) == 0 {
		return nil //nolint:nilerr // an object that this version cannot decode must not prevent the recovery
	}
	e.services = workload.New(swarm)
	var recorded map[string][]workload.Home
	if o.Data != nil {
		e.backups, e.backupsErr = o.Data.Choose(ctx, e, e.services)
		recorded = o.Data.RecordedHomes()
	}
	e.services = e.services.ForRecovery(recorded)
	needs := e.services.Requirements()
	hosts := e.hosts(o)
	needs[hosts[0].nodeID] = e.addOrphanedImages(needs[hosts[0].nodeID], needs)
	e.Hosts = make([]HostNeeds, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		own := withoutShareVolumes(e.services, slices.Concat(needs[h.nodeID], e.idleData(h)), e.mayHaveLostShare)
		wg.Go(func() { e.Hosts[i] = h.inspect(ctx, own) })
	}
	wg.Wait()
	for i, h := range hosts {
		if h.newDisk {
			e.distrustFiles(&e.Hosts[i], needs[h.nodeID])
		}
	}
	e.askSuccessors(ctx, o.Data, needs)
	return ctx.Err()
}

// distrustFiles lets the DataRestorer decide about the files on a new host that may not be the data, before a service starts on
// them. These are the files on a share that has lost others, and a copy that may be older than a retirement.
func (e *Evidence) distrustFiles(h *HostNeeds, needs []workload.Requirement) {
	services := e.services.Services()
	shares := e.shareChecks()
	for _, r := range needs {
		if slices.Contains(h.Missing, r) || slices.Contains(h.Unchecked, r) {
			continue
		}
		s, _ := find.First(services, func(s workload.Service) bool { return s.Name == r.Service })
		hold, _ := s.Hold()
		isRetired := slices.ContainsFunc(hold.Missing, func(home workload.Home) bool { return home.Stopped && home.NodeID == h.NodeID })
		i := slices.IndexFunc(e.backups, func(b DataBackup) bool {
			return b.Service == r.Service && b.NodeID == h.NodeID && slices.Contains(b.localData(), r.Data)
		})
		switch {
		case slices.ContainsFunc(shares, func(c ShareCheck) bool { return c.Data == r.Data && c.State.IsLost() }):
			h.Missing = append(h.Missing, r)
		case isRetired && i >= 0:
			h.Unchecked = append(h.Unchecked, r)
			e.backups[i].Final = true
		}
	}
}

// idleData returns what the backups of services without tasks have for a host, unless it has that node's disk.
func (e *Evidence) idleData(h inspector) (needs []workload.Requirement) {
	for _, b := range e.backups {
		if b.Stopped && b.NodeID == h.nodeID && (h.newDisk || h.isMember) {
			needs = append(needs, requirementsOf(b.Service, b.localData())...)
		}
	}
	return needs
}

// addOrphanedImages adds the images of managers that do not return. This host is the only host that is
// certain to be available for their tasks.
func (e *Evidence) addOrphanedImages(own []workload.Requirement, byNode map[string][]workload.Requirement) []workload.Requirement {
	services := e.services.Services()
	for _, p := range e.Peers {
		isGone := e.Serving == nil && !p.Alive && !e.isNamed(p.NodeID) && !e.Replaces(p.NodeID)
		for _, r := range byNode[p.NodeID] {
			s, _ := find.First(services, func(s workload.Service) bool { return s.Name == r.Service })
			mayMove := isGone && !s.Global
			if mayMove && r.Kind == workload.Image && !slices.Contains(own, r) {
				own = append(own, r)
			}
		}
	}
	return own
}

func (e *Evidence) readWorkloads(ctx context.Context, o GatherOptions) (workload.Swarm, error) {
	if e.Serving != nil && e.Rewind == nil {
		if editor, ok := e.servingDaemon(o).(ServiceEditor); ok {
			return editor.Workloads(ctx)
		}
		return workload.Swarm{}, nil
	}
	now, err := decodeWorkloads(e.state)
	if err != nil || e.Rewind == nil {
		return now, err
	}
	then, err := decodeWorkloads(e.rewound)
	// The data is not rewound: it is where the tasks run today.
	then.Lineage = now.Lineage
	current := map[string]bool{}
	for _, t := range now.Tasks {
		current[t.ServiceID] = true
	}
	then.Tasks = append(slices.DeleteFunc(then.Tasks, func(t workload.Task) bool { return current[t.ServiceID] }), now.Tasks...)
	return then, err
}

func decodeWorkloads(s *raftlog.State) (workload.Swarm, error) {
	policy := slices.DeleteFunc(s.OfKind(raftlog.KindConfig), func(o raftlog.Object) bool { return o.Name != workload.PolicyConfig })
	return workload.Decode(s.OfKind(raftlog.KindNode), s.OfKind(raftlog.KindService), s.OfKind(raftlog.KindTask), s.OfKind(raftlog.KindCluster), policy)
}

// inspector looks for volumes, paths and images on one host.
type inspector struct {
	nodeID, name string
	editor       ServiceEditor // nil if dockerd does not answer
	// isEmptyDir is nil if the paths of the host cannot be seen.
	isEmptyDir func(ctx context.Context, path string) (bool, error)
	// dataRoot is the Docker directory on the host, if it is known.
	dataRoot string
	isRemote bool
	// newDisk means that this host is not known to have the node's log. Then an empty directory is more likely
	// made by provisioning than the data of a service.
	newDisk bool
	// isMember means that the host is another node, which does not have the volumes of the node that it replaces.
	isMember bool
	// model knows which data is on a share. It may be nil.
	model   *workload.Model
	backups []DataBackup
}

// hosts returns an inspector for each host of the mapping.
func (e *Evidence) hosts(o GatherOptions) (all []inspector) {
	for _, h := range e.mapping() {
		all = append(all, e.inspectorOf(h, o.daemonOf(h)))
	}
	return all
}

// managerOf returns what is known about the dockerd of a host. It is the zero value for this host.
func (e *Evidence) managerOf(h MappedHost) Manager {
	m, _ := find.First(slices.Concat(e.Managers, e.NewWorkers), func(m Manager) bool { return m.Name == h.Option && m.Host == h.Host })
	return m
}

// hasOldDisk reports whether a host is known to have been in a swarm before the recovery.
func (e *Evidence) hasOldDisk(h MappedHost) bool {
	if h.IsHere() || h.sharesThisHost() {
		return e.Snapshot == nil || e.Snapshot.Local != nil
	}
	m := e.managerOf(h)
	return m.hangs || (m.Status.State != "" && m.Status.State != StateInactive)
}

func (e *Evidence) inspectorOf(h MappedHost, d NamedDaemon) inspector {
	isHere := h.IsHere() || h.sharesThisHost()
	i := inspector{nodeID: h.NodeID, name: h.String(), isEmptyDir: d.IsEmptyDir, isRemote: !isHere, isMember: h.Member, model: e.services, backups: e.backups}
	m := e.managerOf(h)
	i.dataRoot = m.Status.DataRoot
	i.newDisk = !e.hasOldDisk(h)
	if isHere {
		m.Error = e.EngineError
		m.hangs = e.hangs
		i.dataRoot = filepath.Dir(e.Dir)
	}
	if h.Shares != nil && !i.newDisk && e.HasSurvivor() { // a volume with the same name is not the lost node's
		i.isMember = true
	}
	if m.Error == "" || m.hangs {
		i.editor, _ = d.Daemon.(ServiceEditor)
	}
	return i
}

type presence int

const (
	unknown presence = iota
	absent
	present
)

func (h inspector) inspect(ctx context.Context, needs []workload.Requirement) HostNeeds {
	found := HostNeeds{NodeID: h.nodeID, Name: h.name}
	results := map[workload.Data]presence{}
	for _, r := range needs {
		if _, ok := results[r.Data]; !ok {
			results[r.Data] = h.forData(r).checkPlanned(ctx, r)
		}
		switch results[r.Data] {
		case absent:
			found.Missing = append(found.Missing, r)
		case unknown:
			found.Unchecked = append(found.Unchecked, r)
			// Each further request would take as long to fail.
			if r.Kind != workload.Bind {
				h.editor = nil
			} else if h.isRemote {
				h.isEmptyDir = nil
			}
		case present:
		}
	}
	return found
}

// forData lets another node look for the data of a lost one if that is on a share.
func (h inspector) forData(r workload.Requirement) inspector {
	if h.isMember && h.model != nil && h.model.IsShared(r.Service, r.Data) {
		h.isMember = false
		h.newDisk = true // an empty directory may be a bare mount point
	}
	return h
}

// inspectTimeout is short, because a manager without a leader looks for an unknown volume in the
// swarm too, and does not answer for 20 s.
const inspectTimeout = 5 * time.Second

// checkPlanned trusts a bound directory without its volume only if the run can compare those files with a backup.
func (h inspector) checkPlanned(ctx context.Context, r workload.Requirement) presence {
	if slices.ContainsFunc(h.backups, func(b DataBackup) bool { return b.Service == r.Service && b.Image == "" }) {
		return h.checkNeed(ctx, r)
	}
	return h.check(ctx, r.Data)
}

// checkNeed also finds the data of a volume that binds a directory, although Docker creates that volume only for its first task.
func (h inspector) checkNeed(ctx context.Context, r workload.Requirement) presence {
	found := h.check(ctx, r.Data)
	if found != absent || r.Kind != workload.Volume || h.model == nil || h.isMember {
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	h.newDisk = true // an empty directory may be a bare mount point
	dir := h.model.PlaceOf(r.Service, h.nodeID, r.Data).Path
	if dir != "" && h.lacksVolume(ctx, r.Data) && h.checkPath(ctx, dir) == present {
		return present
	}
	return absent
}

// lacksVolume is false if that is not known. A volume that exists keeps its options, whatever a spec says.
func (h inspector) lacksVolume(ctx context.Context, d workload.Data) bool {
	if h.dataRoot != "" && h.isEmptyDir != nil {
		_, err := h.isEmptyDir(ctx, filepath.Join(h.dataRoot, "volumes", d.Source))
		return errors.Is(err, fs.ErrNotExist)
	}
	if h.editor == nil {
		return false
	}
	has, err := h.editor.Has(ctx, d)
	return err == nil && !has
}

func (h inspector) check(ctx context.Context, d workload.Data) presence {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	if h.isMember && d.Kind != workload.Image {
		return absent
	}
	if d.Kind == workload.Bind {
		return h.checkPath(ctx, d.Source)
	}
	seesFiles := d.Kind == workload.Volume && h.dataRoot != "" && h.isEmptyDir != nil
	if seesFiles && !h.isRemote {
		if found := h.checkVolume(ctx, d.Source); found != unknown {
			return found
		}
	}
	if h.editor == nil {
		return unknown
	}
	has, err := h.editor.Has(ctx, d)
	switch {
	case err != nil:
		return unknown
	case !has, seesFiles && h.isRemote && h.newDisk && h.checkVolume(ctx, d.Source) == absent: // each look is a login
		return absent
	}
	return present
}

// checkVolume returns whether a volume has data. It looks at the files, because dockerd lists empty volumes too.
func (h inspector) checkVolume(ctx context.Context, name string) presence {
	volumes := filepath.Join(h.dataRoot, "volumes")
	if h.checkPath(ctx, filepath.Join(volumes, name, "opts.json")) == present { // its device is mounted only while it is in use
		return h.checkDevice(ctx, name)
	}
	found := h.checkPath(ctx, filepath.Join(volumes, name, "_data"))
	if _, err := h.isEmptyDir(ctx, volumes); found == absent && err != nil {
		return unknown
	}
	return found
}

// bindReader is a ServiceEditor that can tell which directory a volume binds. That is "" for any other volume.
type bindReader interface {
	BoundDirectory(ctx context.Context, volume string) (string, error)
}

// checkDevice returns whether a volume with options has data. On a new host, the operator may have created it on an empty disk.
func (h inspector) checkDevice(ctx context.Context, name string) presence {
	reader, canRead := h.editor.(bindReader)
	if !canRead || !h.newDisk {
		return present
	}
	dir, err := reader.BoundDirectory(ctx, name)
	switch {
	case err != nil:
		return unknown
	case dir == "":
		return present
	}
	return h.checkPath(ctx, dir)
}

func (h inspector) checkPath(ctx context.Context, path string) presence {
	if h.isEmptyDir == nil {
		return unknown
	}
	empty, err := h.isEmptyDir(ctx, path)
	switch {
	case errors.Is(err, fs.ErrNotExist), empty && h.newDisk:
		return absent
	case err != nil:
		return unknown
	}
	return present
}

// isEmptyDir is NamedDaemon.IsEmptyDir for this host.
func isEmptyDir(ctx context.Context, path string) (bool, error) {
	has, err := mounts.Call(ctx, mounts.Read().Of(path), mounts.Timeout, func(context.Context) (bool, error) { return datadir.ExistsBesideNAS(path) })
	return !has && err == nil, err
}
