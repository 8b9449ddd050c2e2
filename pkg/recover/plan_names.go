package recover

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// ErrAmbiguousName is returned by NewPlan for a host name that several nodes have. The operator can
// name the node by its ID.
var ErrAmbiguousName = errors.New("several nodes have that host name, so use a node ID")

// refuseAmbiguousNames refuses host names in the options that match several managers or workers.
func (e *Evidence) refuseAmbiguousNames(o PlanOptions) error {
	names := slices.Concat(o.Fenced, o.Behind, o.Replace)
	for _, m := range e.Managers {
		names = append(names, m.Name)
	}
	for _, name := range names {
		if err := refuseAmbiguous(name, e.managersNamed(name)); err != nil {
			return err
		}
	}
	if err := e.refuseOwnName(); err != nil {
		return err
	}
	for _, name := range o.Promote {
		var ids []string
		for _, w := range e.Workers {
			if w.Hostname == name {
				ids = append(ids, w.NodeID)
			}
		}
		if err := refuseAmbiguous(name, ids); err != nil && e.Serving == nil {
			return fmt.Errorf("promote %w", err)
		}
	}
	return nil
}

// refuseOwnName refuses to join a manager by a host name that the survivor has too. A locked dockerd
// is recognized by that name, and the run would mistake the survivor's node for it.
func (e *Evidence) refuseOwnName() error {
	for _, m := range e.Managers {
		if m.Name == e.Hostname && m.NodeID != "" && e.Serving == nil {
			return refuseAmbiguous(m.Name, []string{e.Contents.NodeID, m.NodeID})
		}
	}
	return nil
}

func refuseAmbiguous(name string, ids []string) error {
	if len(ids) < 2 {
		return nil
	}
	return fmt.Errorf("%s: %w: %s", name, ErrAmbiguousName, strings.Join(ids, ", "))
}

// managersNamed returns the node IDs of the voters with that host name. The old node of
// a reinstalled host does not count.
func (e *Evidence) managersNamed(name string) []string {
	var ids []string
	if e.Serving != nil {
		return oneNodePerHost(slices.DeleteFunc(e.Serving.nodesNamed(name), func(n Node) bool { return !n.Voter }))
	}
	for _, p := range e.Elsewhere() {
		if p.Hostname == name && !p.Replaced() && !slices.Contains(ids, p.NodeID) {
			ids = append(ids, p.NodeID)
		}
	}
	return ids
}

func (p Peer) hasName(name string) bool { return p.Hostname == name || p.NodeID == name }

// nameOf returns the name of the peer in the options: its host name or its node ID.
func (e *Evidence) nameOf(p Peer) string {
	count := boolToInt(p.Hostname == e.Hostname)
	for _, other := range e.Peers {
		count += boolToInt(other.Hostname == p.Hostname)
	}
	return sanitize.NameOrID(p.Hostname, p.NodeID, count)
}

// nameOf returns the name of the node in the options: its host name or its ID.
func (s *Serving) nameOf(n Node) string {
	return sanitize.NameOrID(n.Hostname, n.ID, len(s.nodesNamed(n.Hostname)))
}

func (e *Evidence) namesOf(peers []Peer) []string {
	var names []string
	for _, p := range peers {
		names = append(names, e.nameOf(p))
	}
	return names
}
