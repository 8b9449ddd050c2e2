package workload

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// SharedData notes that a node has found data on a share, which is a network or cluster file system. Such data belongs
// to the share: a task finds it on each node that has the share mounted.
type SharedData struct {
	Data
	// Share is the mount point of the file system, or the name of a volume that Docker mounts from a server. It is
	// empty for data that is local, although its backups may show it as shared.
	Share string `json:"share"`
	// Path is the directory of the data on a host, without symbolic links. Server and Export are the results of ParseExport
	// for Share. Each may be empty.
	Path   string `json:"path,omitempty"`
	Server string `json:"server,omitempty"`
	Export string `json:"export,omitempty"`
}

// NoteShared adds notes. Each replaces an earlier one for the same data.
func (r *Runs) NoteShared(notes ...SharedData) {
	r.Shared = slices.Clone(r.Shared)
	for _, note := range notes {
		if i := slices.IndexFunc(r.Shared, func(old SharedData) bool { return old.Data == note.Data }); i >= 0 {
			r.Shared[i] = note
		} else {
			r.Shared = append(r.Shared, note)
		}
	}
}

// forgetShare makes the data on a share count as local, until a node finds it on a share again.
func (r *Runs) forgetShare(name string) (found bool) {
	for _, note := range r.Shared {
		if note.Share != "" && (note.Share == name || path.Clean(note.Source) == name) {
			r.NoteShared(SharedData{Data: note.Data})
			found = true
		}
	}
	return found
}

// AddShare checks and adds a volume or a path.
func (p *Policy) AddShare(name string) error {
	name = strings.TrimSpace(name)
	plain := name
	if !path.IsAbs(name) {
		plain = placeholder.ReplaceAllString(name, "any")
	}
	if err := checkSource(path.Clean(plain)); err != nil {
		return fmt.Errorf("choose a share: %w", err)
	}
	p.Shares = withRule(p.Shares, path.Clean(name))
	return nil
}

// IsShareVolume reports whether the local driver mounts a volume with these options from a share.
func IsShareVolume(options map[string]string) bool {
	return IsSharedFileSystem(strings.ToLower(options["type"]))
}

// IsShareVolume reports whether the spec itself shows that the mount is on a share.
func (m Mount) IsShareVolume() bool {
	return m.Type == Volume && m.Source != "" && (m.Driver == "" || m.Driver == "local") && IsShareVolume(m.Options)
}

// ChoosesShare reports whether Shares has the name of a volume, or has a path or a directory above it.
func (p Policy) ChoosesShare(name string) bool {
	return slices.ContainsFunc(p.Shares, func(chosen string) bool { return strings.HasPrefix(path.Clean(name)+"/", chosen+"/") })
}

// withChosenShares makes the volumes on the chosen shares count as data of a service.
func (p Policy) withChosenShares(s Service) Service {
	if !slices.ContainsFunc(s.Mounts, Mount.IsShareVolume) {
		return s
	}
	s.Mounts = slices.Clone(s.Mounts)
	for i, m := range s.Mounts {
		s.Mounts[i].IsChosenShare = m.IsShareVolume() && p.ChoosesShare(m.Source)
	}
	return s
}

// ShareOf returns the name of the share that has data of a service, or "" if that data is not known to be on one.
// The source of d may be a template.
func (m *Model) ShareOf(s Service, d Data) string {
	mount := s.MountOf(d)
	if mount.IsShareVolume() {
		return mount.Source
	}
	isTemplate := strings.Contains(d.Source, "{{")
	for _, note := range m.policy.Runs.Shared {
		if note.Data == d || (isTemplate && s.MountOf(note.Data).Source == mount.Source) {
			return note.Share
		}
	}
	return ""
}

// IsShared reports whether data of the service with this name is known to be on a share.
func (m *Model) IsShared(service string, d Data) bool {
	s := m.service(service)
	return s != nil && m.ShareOf(s.Service, d) != ""
}

// IsChosen reports whether the policy allows backups of data of a service in case it is on a share.
func (m *Model) IsChosen(s Service, d Data) bool {
	return slices.ContainsFunc([]string{d.Source, m.ShareOf(s, d), BoundDirectory(s.MountOf(d).Options)}, m.policy.ChoosesShare)
}

// OtherWriter names a service and a host whose task can write to shared data of s, and is not on the given node. It
// returns empty names if there is none.
func (m *Model) OtherWriter(s Service, d Data, nodeID string) (service, hostname string) {
	at := m.place(d, s.MountOf(d).Options, nodeID)
	at.IsShared = true // even if the swarm has not noted that
	for _, u := range m.UsersOf(at) {
		if u.Writes && u.Runs && u.NodeID != nodeID {
			return u.Service, m.nodeName(u.NodeID)
		}
	}
	return "", ""
}

// TiedData returns the data of the service with this name that a task finds on one node only.
func (m *Model) TiedData(service string) []Data {
	if s := m.service(service); s != nil {
		return m.tied(s)
	}
	return nil
}

// isPresumablyShared reports whether the policy calls data shared that no backup has looked at yet.
func (m *Model) isPresumablyShared(s *service, d Data) bool {
	runs := m.policy.Runs
	isOnKnownShare := slices.ContainsFunc(runs.Shared, func(note SharedData) bool { return isWithin(m.PlaceOf(s.Name, "", d).Path, note.Share) })
	return m.IsChosen(s.Service, d) && !strings.Contains(d.Source, ".Node.") && (isOnKnownShare || s.Created.After(runs.Ended))
}

// tied includes a directory on a share whose name depends on the node.
func (m *Model) tied(s *service) []Data {
	return slices.DeleteFunc(slices.Clone(s.data), func(d Data) bool {
		isPerNode := strings.Contains(d.Source, ".Node.") || (s.Global && strings.Contains(d.Source, ".Task.Slot"))
		return !isPerNode && m.ShareOf(s.Service, d) != ""
	})
}
