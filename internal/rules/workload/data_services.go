package workload

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// DataServices returns the services that have local data or request a backup, ordered by name, and then those
// that stand for included data.
func (m *Model) DataServices() (all []DataService) {
	for _, s := range slices.Concat(m.services, m.included) {
		if d := m.Decide(s.Service); len(s.data) > 0 || d.Err != nil {
			d.Homes = m.homes(s)
			d.Completes = s.completes()
			all = append(all, d)
		}
	}
	return all
}

// Decide resolves the settings of any service.
func (m *Model) Decide(s Service) DataService {
	if len(s.LocalData()) == 0 { // there is nothing to continue
		return Resolve(s, m.policy, nil)
	}
	return Resolve(s, m.policy, m.recorded[s.Name])
}

// Exclusion explains why a service is excluded from the backups, or returns "". The service need not have data.
func (m *Model) Exclusion(s Service) string { return m.Decide(s).Exclusion }

// WithRecorded returns a model whose decisions can fall back to the newest backups, which are keyed by
// Subject.String. It also has the included data of a policy that was removed.
func (m *Model) WithRecorded(newest map[string]*Recorded) *Model {
	sources := slices.Clone(m.policy.Include)
	for name, last := range newest {
		if ParseSubject(name).Kind == IncludedSubject && m.policy.hasReplacedPolicyOf(last) {
			sources = append(sources, last.Sources...)
		}
	}
	with := *m
	with.recorded = newest
	with.included = includedServices(slices.Compact(slices.Sorted(slices.Values(sources))))
	return &with
}

// WithPolicy returns the model that the swarm would have with another policy. It knows no backups.
func (m *Model) WithPolicy(p Policy) *Model {
	with := *m
	with.policy = p
	if !slices.Equal(p.Shares, m.policy.Shares) {
		with.services = nil
		for _, s := range m.services {
			with.services = append(with.services, newService(p.withChosenShares(s.Service), slices.Clone(s.tasks)))
		}
	}
	return with.WithRecorded(nil)
}

// Policy returns the swarm's policy for backups.
func (m *Model) Policy() Policy { return m.policy }

// NodesOf returns the IDs of the nodes to which the tasks of a service are assigned.
func (m *Model) NodesOf(name string) (ids []string) {
	for _, t := range cmp.Or(m.service(name), &service{}).slots {
		if t.NodeID != "" {
			ids = append(ids, t.NodeID)
		}
	}
	return ids
}

// IsSteady reports whether a service is not held, and all its tasks run and were created before a time.
func (m *Model) IsSteady(name string, before time.Time) bool {
	s := cmp.Or(m.service(name), &service{})
	_, held := s.Hold()
	return !held && !slices.ContainsFunc(s.slots, func(t slot) bool { return !s.Job && (t.State != "running" || t.Created.After(before)) })
}

// HasService reports whether the swarm has a service with this name.
func (m *Model) HasService(name string) bool { return m.service(name) != nil }

// service returns the service or the included data with this name, or nil.
func (m *Model) service(name string) *service {
	if i, found := slices.BinarySearchFunc(m.services, name, func(s *service, name string) int { return cmp.Compare(s.Name, name) }); found {
		return m.services[i]
	}
	if i := slices.IndexFunc(m.included, func(s *service) bool { return s.Name == name }); i >= 0 {
		return m.included[i]
	}
	return nil
}

// MayRun reports whether the constraints of a service allow a node, apart from its hold. A finished service keeps
// the old name of its host in its constraints, so that host counts too.
func (m *Model) MayRun(s Service, nodeID string) bool {
	s.Unpin()
	i, exists := m.byID[nodeID]
	return exists && (newService(s, nil).matches(&m.nodes[i]) || m.hasFinishedOn(s.Name, nodeID))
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
	s := m.service(serviceName)
	if s == nil {
		return nil, false
	}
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
	if !ok || d.Kind != other.Kind {
		return d == other
	}
	for n := 1; n <= len(rest) && rest[n-1] >= '0' && rest[n-1] <= '9'; n++ {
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
		return m.isLocalData() || (m.Type != Volume && m.Type != "cluster") || m.Options["type"] == "tmpfs"
	})
}

// Remote returns the Unsupported mounts whose data outlives a task.
func (s Service) Remote() []Mount {
	return slices.DeleteFunc(s.Unsupported(), func(m Mount) bool {
		bindsSystemPath := strings.Contains(m.Options["o"], "bind") && IsSystemPath(m.Options["device"])
		return m.Source == "" || m.belongsToTask() || bindsSystemPath
	})
}
