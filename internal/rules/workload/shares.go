package workload

import (
	"path"
	"slices"
	"strings"
)

// SharedData notes that a node has found data on a share, which is a network or cluster file system. Such data belongs
// to the share: a task finds it on each node that has the share mounted.
type SharedData struct {
	Data
	// Share is the mount point of the file system, or the name of a volume that Docker mounts from a server.
	Share string `json:"share"`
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

// TiedData returns the data of the service with this name that a task finds on one node only.
func (m *Model) TiedData(service string) []Data {
	if s := m.service(service); s != nil {
		return m.tied(s)
	}
	return nil
}

// tied includes a directory on a share whose name depends on the node.
func (m *Model) tied(s *service) []Data {
	return slices.DeleteFunc(slices.Clone(s.data), func(d Data) bool {
		isPerNode := strings.Contains(d.Source, ".Node.") || (s.Global && strings.Contains(d.Source, ".Task.Slot"))
		return !isPerNode && m.ShareOf(s.Service, d) != ""
	})
}
