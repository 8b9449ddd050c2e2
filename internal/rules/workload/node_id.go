package workload

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// NamesNode reports whether the service has a constraint node.id==id or node.id!=id.
func (s Service) NamesNode(id string) bool {
	return slices.ContainsFunc(s.Constraints, func(c string) bool { return operatorOn(c, "node.id", id) != "" })
}

// ReplaceNodeID makes the constraints that name one node ID name another.
func (s *Service) ReplaceNodeID(from, to string) {
	s.Constraints = slices.Clone(s.Constraints)
	for i, c := range s.Constraints {
		if operator := operatorOn(c, "node.id", from); operator != "" {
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

// operatorOn returns the operator of a constraint with this key and value, and otherwise nothing.
// Like swarmkit, it ignores case and the spaces around both operands.
func operatorOn(constraint, key, value string) string {
	for _, operator := range []string{"==", "!="} {
		left, right, _ := strings.Cut(constraint, operator)
		if strings.EqualFold(strings.TrimSpace(left), key) && strings.EqualFold(strings.TrimSpace(right), value) {
			return operator
		}
	}
	return ""
}

// PinnedByName returns the node.hostname constraints of the services, by service ID. It leaves out the
// names that several nodes have, because the other nodes must keep matching.
func (m *Model) PinnedByName() map[string][]string {
	count := map[string]int{}
	for i := range m.nodes {
		count[strings.ToLower(m.nodes[i].Hostname)]++
	}
	pinned := map[string][]string{}
	for _, s := range m.services {
		for _, c := range s.Constraints {
			name := strings.ToLower(strings.TrimSpace(c[strings.LastIndex(c, "=")+1:]))
			if count[name] < 2 && operatorOn(c, "node.hostname", name) != "" {
				pinned[s.ID] = append(pinned[s.ID], c)
			}
		}
	}
	return pinned
}

// ConstraintChanges maps constraints to those that replace them.
type ConstraintChanges map[string]string

func (c ConstraintChanges) String() string {
	var all []string
	for _, old := range slices.Sorted(maps.Keys(c)) {
		all = append(all, old+" to "+c[old])
	}
	return words.List(all)
}

// RenameHosts returns the changes that constraints need if hosts get new names. names has these by old name.
func RenameHosts(constraints []string, names map[string]string) ConstraintChanges {
	changes := ConstraintChanges{}
	for _, c := range constraints {
		for from, to := range names {
			if operator := operatorOn(c, "node.hostname", from); operator != "" && to != "" && !strings.EqualFold(from, to) {
				changes[c] = "node.hostname" + operator + to
			}
		}
	}
	return changes
}

// NeedsChanges reports whether the service has all the old constraints. So the changes apply only once, even
// if one host takes the old name of another.
func (s Service) NeedsChanges(changes ConstraintChanges) bool {
	for old := range changes {
		if !slices.Contains(s.Constraints, old) {
			return false
		}
	}
	return len(changes) > 0
}

// ChangeConstraints makes all changes at once, if the service needs them.
func (s *Service) ChangeConstraints(changes ConstraintChanges) {
	if !s.NeedsChanges(changes) {
		return
	}
	s.Constraints = slices.Clone(s.Constraints)
	for i, c := range s.Constraints {
		s.Constraints[i] = cmp.Or(changes[c], c)
	}
}
