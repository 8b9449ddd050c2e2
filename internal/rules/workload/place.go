package workload

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strings"
)

// Data is the name by which a spec, a record and a screen know some files. The same files can have several names: a path,
// a volume that binds this path, a volume that Docker mounts from the same server, or a symbolic link. And one name
// means different files on two nodes, unless it leads to a share.
//
// A Place resolves a name as far as the specs and the reports of the nodes allow. Place.Contains alone decides whether two
// names are the same data, and Model.UsersOf who uses it. Backups, restores and retirements all ask these two.
//
// A manager cannot resolve every name, such as a volume that was created by hand and gets no backups. So a node also checks
// its own containers before it replaces files.

// Place is where some data is.
type Place struct {
	// Data is the name that was resolved, on the node with the ID NodeID.
	Data   Data
	NodeID string
	// IsShared means that other nodes have the same files.
	IsShared bool
	// Path is the directory on the host. It is empty for a volume that binds none.
	Path string
	// server and export are set if the files are known to be in that directory of an NFS or CIFS server.
	server, export string
}

// Contains reports whether all files of inner belong to p.
func (p Place) Contains(inner Place) bool {
	if p.export != "" && inner.export != "" && mayBeSameServer(p.server, inner.server) && isWithin(inner.export, p.export) {
		return true
	}
	if p.NodeID != inner.NodeID && !inner.IsShared {
		return false
	}
	return p.Data == inner.Data || isWithin(inner.Path, p.Path)
}

// Overlaps reports whether two places have any file in common.
func (p Place) Overlaps(other Place) bool { return p.Contains(other) || other.Contains(p) }

// Is reports whether two places have exactly the same files.
func (p Place) Is(other Place) bool { return p.Contains(other) && other.Contains(p) }

// Places are any number of places.
type Places []Place

// Contain reports whether one of the places contains inner.
func (all Places) Contain(inner Place) bool {
	return slices.ContainsFunc(all, func(p Place) bool { return p.Contains(inner) })
}

// Overlap reports whether any two places of the two lists overlap.
func (all Places) Overlap(others Places) bool {
	return slices.ContainsFunc(all, func(p Place) bool { return slices.ContainsFunc(others, p.Overlaps) })
}

// isWithin takes clean paths.
func isWithin(name, dir string) bool {
	return name != "" && dir != "" && strings.HasPrefix(name+"/", strings.TrimSuffix(dir, "/")+"/")
}

// mayBeSameServer takes host names or addresses, separated by commas. A name may lack its domain.
func mayBeSameServer(some, others string) bool {
	for a := range strings.SplitSeq(strings.ToLower(some), ",") {
		for b := range strings.SplitSeq(strings.ToLower(others), ",") {
			if a == b || strings.HasPrefix(a, b+".") || strings.HasPrefix(b, a+".") {
				return true
			}
		}
	}
	return false
}

// ParseExport returns the names of the server, separated by commas, and the directory on it. It takes the source and the
// options of an NFS or CIFS mount. Both results are empty for a local proxy, which may lead to any server.
func ParseExport(source, options string) (server, export string) {
	name, dir, _ := strings.Cut(source, ":/")
	if unc, isSMB := strings.CutPrefix(source, "//"); isSMB {
		name, dir, _ = strings.Cut(unc, "/")
	}
	names := []string{name}
	for option := range strings.SplitSeq(options, ",") {
		if key, value, _ := strings.Cut(option, "="); key == "addr" || key == "ip" {
			names = append(names, value)
		}
	}
	var known []string
	for _, name := range names {
		name = strings.Trim(name, "[]")
		if addr, _ := netip.ParseAddr(name); name != "" && name != "localhost" && !addr.IsLoopback() {
			known = append(known, name)
		}
	}
	if len(known) == 0 {
		return "", ""
	}
	return strings.Join(slices.Compact(known), ","), path.Join("/", dir)
}

// PlacesOf resolves data of the service with this name on a node.
func (m *Model) PlacesOf(service, nodeID string, data ...Data) (all Places) {
	for _, d := range data {
		all = append(all, m.PlaceOf(service, nodeID, d))
	}
	return all
}

// PlaceOf resolves data of the service with this name on a node. If the service does not mount that volume, the spec of
// another service may describe it.
func (m *Model) PlaceOf(serviceName, nodeID string, d Data) Place {
	if d.Kind == Bind {
		return m.place(d, nil, nodeID)
	}
	mount := cmp.Or(m.service(serviceName), &service{}).MountOf(d)
	for i := 0; mount.Source == "" && i < len(m.services); i++ {
		mount = m.services[i].MountOf(d)
	}
	return m.place(d, mount.Options, nodeID)
}

func (m *Model) place(d Data, options map[string]string, nodeID string) Place {
	p := Place{Data: d, NodeID: nodeID, IsShared: IsShareVolume(options)}
	switch {
	case d.Kind == Bind:
		p.Path = path.Clean(d.Source)
	case strings.Contains(options["device"], "{{"):
	case p.IsShared:
		p.server, p.export = ParseExport(options["device"], options["o"])
		p.export = cmp.Or(p.export, path.Clean(options["device"])) // two volumes with the same device are the same
	case BoundDirectory(options) != "":
		p.Path = path.Clean(BoundDirectory(options))
	}
	note := m.noteFor(p)
	if note.Share == "" {
		return p
	}
	p.IsShared = true
	if note.Data == d {
		p.Path = cmp.Or(note.Path, p.Path)
	}
	if note.Export != "" {
		p.server = note.Server
		p.export = path.Join(note.Export, strings.TrimPrefix(p.Path, note.Share))
	}
	return p
}

// noteFor returns the note of the data itself, or else the note with the nearest mount point above it.
func (m *Model) noteFor(p Place) (found SharedData) {
	for _, note := range m.policy.Runs.Shared {
		if note.Data == p.Data {
			return note
		}
		if isWithin(p.Path, note.Share) && len(note.Share) > len(found.Share) {
			found = note
		}
	}
	return found
}

// User is a mount of a service, on the node of its place.
type User struct {
	Service string
	Place
	Writes bool
	// Runs means that a task runs there, or is about to.
	Runs bool
}

// UsersOf returns the mounts that overlap a place, ordered by service. A service without a task counts as being on the
// node of the place, if it may run there or the place is shared.
func (m *Model) UsersOf(at Place) (all []User) {
	for _, s := range m.services {
		if len(s.Mounts) == 0 {
			continue
		}
		expand := m.expander(s)
		add := func(nodeID string, slot int, runs bool) {
			for _, mount := range s.Mounts {
				p := m.place(Data{mount.Type, expand(mount.Source, slot, nodeID)}, mount.Options, nodeID)
				u := User{Service: s.Name, Place: p, Writes: !mount.ReadOnly, Runs: runs}
				isData := mount.isLocalData() || mount.IsShareVolume()
				if isData && p.Overlaps(at) && !slices.Contains(all, u) {
					all = append(all, u)
				}
			}
		}
		tasks := m.liveTasks(s)
		for _, t := range tasks {
			add(t.NodeID, t.Slot, true)
		}
		if len(tasks) == 0 && (at.IsShared || m.MayRun(s.Service, at.NodeID)) {
			add(at.NodeID, 1, false)
		}
	}
	return all
}

// OtherWritersOf returns the sorted names of the other services that can write to a place, whether or not they run.
func (m *Model) OtherWritersOf(serviceName string, at Place) (names []string) {
	for _, u := range m.UsersOf(at) {
		if u.Writes && u.Service != serviceName {
			names = append(names, u.Service)
		}
	}
	return slices.Compact(names)
}

// CompetingTasks returns the service of each running task that writes to the data of a service on a node with the same program, which
// is the same image and command at the same directory. It includes the service's own tasks, and no sidecar.
func (m *Model) CompetingTasks(serviceName, nodeID string, d Data) (services []string) {
	own := m.service(serviceName)
	if own == nil {
		return nil
	}
	at := m.PlaceOf(serviceName, nodeID, d)
	for _, s := range m.services {
		if withoutDigest(s.Image) != withoutDigest(own.Image) || s.Command != own.Command {
			continue
		}
		expand := m.expander(s)
		for _, t := range m.liveTasks(s) {
			writesThere := func(mount Mount) bool {
				p := m.place(Data{mount.Type, expand(mount.Source, t.Slot, t.NodeID)}, mount.Options, t.NodeID)
				return !mount.ReadOnly && mount.Subpath == own.MountOf(d).Subpath && p.Is(at)
			}
			if t.State == "running" && slices.ContainsFunc(s.Mounts, writesThere) {
				services = append(services, s.Name)
			}
		}
	}
	return services
}

func withoutDigest(image string) string {
	name, _, _ := strings.Cut(image, "@")
	return name
}

// liveTasks includes the tasks that have yet to start or to stop.
func (m *Model) liveTasks(s *service) (all []*Task) {
	for _, t := range s.tasks {
		i, exists := m.byID[t.NodeID]
		isStopping := exists && t.State == "running" && m.nodes[i].Ready
		if exists && (t.wanted() || isStopping) {
			all = append(all, t)
		}
	}
	return all
}
