package workload

import (
	"cmp"
	"slices"
	"strings"
)

// DataService is a service that has local data or requests a backup. It contains secrets.
type DataService struct {
	Service
	// Homes are the nodes to which its tasks belong.
	Homes []Home
	// Policy is nil if the service requests no backup, or if its labels are invalid. Err describes a
	// label that is invalid or has no effect, so there may be both.
	Policy *BackupPolicy
	Err    error
}

// DataServices returns the services that have local data or request a backup, ordered by name.
func (m *Model) DataServices() (all []DataService) {
	for _, s := range m.services {
		d := DataService{Service: s.Service, Homes: m.homes(s)}
		d.Policy, d.Err = s.BackupPolicy()
		if d.Err = cmp.Or(d.Err, s.ignoredLabels()); len(s.data) > 0 || d.Err != nil {
			all = append(all, d)
		}
	}
	return all
}

// Services returns all services, ordered by name.
func (m *Model) Services() (all []Service) {
	for _, s := range m.services {
		all = append(all, s.Service)
	}
	return all
}

// IsReplicaData reports whether d belongs to a single replica, which Swarm may start on any node.
func (s Service) IsReplicaData(d Data) bool {
	return !s.Global && strings.Contains(s.MountOf(d).Source, ".Task.Slot")
}

// Nodes returns all nodes, ordered by name.
func (m *Model) Nodes() (all []Node) {
	for _, n := range m.nodes {
		all = append(all, n.Node)
	}
	return all
}

// AnySlot stands for the number of a slot in the result of DataOn.
const AnySlot = "{{.Task.Slot}}"

const anySlot = -1

// DataOn returns the names that the local data of a service has on a node, and whether the service's
// constraints allow that node.
func (m *Model) DataOn(serviceName, nodeID string) (all []Data, allowed bool) {
	at, found := slices.BinarySearchFunc(m.services, serviceName, func(s *service, name string) int { return cmp.Compare(s.Name, name) })
	if !found {
		return nil, false
	}
	s := m.services[at]
	expand := m.expander(s)
	for _, d := range s.data {
		all = append(all, Data{d.Kind, expand(d.Source, anySlot, nodeID)})
	}
	i, exists := m.byID[nodeID]
	return all, exists && s.matches(&m.nodes[i])
}

// Matches reports whether other is d, with any number in place of AnySlot.
func (d Data) Matches(other Data) bool {
	before, _, _ := strings.Cut(d.Source, AnySlot)
	rest, ok := strings.CutPrefix(other.Source, before)
	for n := 1; ok && d.Kind == other.Kind && n <= len(rest) && rest[n-1] >= '0' && rest[n-1] <= '9'; n++ {
		if strings.ReplaceAll(d.Source, AnySlot, rest[:n]) == other.Source {
			return true
		}
	}
	return d == other
}

// Unsupported returns the mounts that may have data, but that no backup can contain: remote volumes,
// and those that each task gets for itself.
func (s Service) Unsupported() []Mount {
	return slices.DeleteFunc(slices.Clone(s.Mounts), func(m Mount) bool {
		return m.isLocalData() || m.Type != Volume && m.Type != "cluster" || m.Options["type"] == "tmpfs"
	})
}
