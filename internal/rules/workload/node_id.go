package workload

import (
	"slices"
	"strings"
)

// NamesNode reports whether the service has a constraint node.id==id or node.id!=id.
func (s Service) NamesNode(id string) bool {
	return slices.ContainsFunc(s.Constraints, func(c string) bool { return nodeIDOperator(c, id) != "" })
}

// ReplaceNodeID makes the constraints that name one node ID name another.
func (s *Service) ReplaceNodeID(from, to string) {
	s.Constraints = slices.Clone(s.Constraints)
	for i, c := range s.Constraints {
		if operator := nodeIDOperator(c, from); operator != "" {
			s.Constraints[i] = "node.id" + operator + to
		}
	}
}

// NamingNode returns the services for which Service.NamesNode is true, ordered by name.
func (m *Model) NamingNode(id string) (all []Service) {
	for _, s := range m.services {
		if s.NamesNode(id) {
			all = append(all, s.Service)
		}
	}
	return all
}

// nodeIDOperator returns the operator of a constraint on this node ID, and otherwise nothing.
// Like swarmkit, it ignores case and the spaces around both operands.
func nodeIDOperator(constraint, id string) string {
	for _, operator := range []string{"==", "!="} {
		key, value, _ := strings.Cut(constraint, operator)
		if strings.EqualFold(strings.TrimSpace(key), "node.id") && strings.EqualFold(strings.TrimSpace(value), id) {
			return operator
		}
	}
	return ""
}
