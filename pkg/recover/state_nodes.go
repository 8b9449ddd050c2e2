package recover

import (
	"slices"

	"github.com/moby/swarmkit/v2/api"
)

// oldNode returns the node object from before the recovery, nil for a new host.
func (r *runState) oldNode(id string) (*api.Node, error) {
	if id == "" {
		return nil, nil
	}
	was, err := r.initialSwarm()
	if err != nil {
		return nil, err
	}
	return was.nodes[id], nil
}

// knownToPlan reports whether the swarm had the node when the plan was made.
func (r *runState) knownToPlan(id string) (bool, error) {
	if r.plan().serves() {
		_, ok := r.plan().Evidence.Serving.node(id)
		return ok, nil
	}
	old, err := r.oldNode(id)
	return old != nil, err
}

// keepsID reports whether the run still tries to keep a node ID.
func (r *runState) keepsID(id string) bool {
	return r.plan().keeps(id) && !slices.Contains(r.journal.LostIDs, id)
}

// isCertified reports whether a dockerd with this node ID has it from this run, not from its old
// directory.
func (r *runState) isCertified(id string) bool {
	return r.keepsID(id) && slices.Contains(r.journal.Certified, id)
}

// joinsAs reports whether dockerd is joining, or has joined, as n with a certificate of this run.
func (r *runState) joinsAs(n Node, m Manager, st Status) bool {
	if n.ID != m.NodeID || !r.isCertified(n.ID) {
		return false
	}
	return isNode(n, m, st) || (n.Manager && st.NodeID == n.ID && st.State != StateError)
}

func (r *runState) hasRejoined(name string) bool {
	i := slices.IndexFunc(r.plan().Steps, func(s Step) bool { return s.Kind == StepRejoin && s.Target == name })
	return i >= 0 && r.journal.IsDone(i)
}

// isNode reports whether n is the node of this dockerd. That node has a new node ID, or its old one
// and a vote if it rejoined by itself. The old ID without a vote is only a remnant of the lost
// manager. A locked dockerd does not report its ID; then the host name decides, or the address,
// because the name appears last.
func isNode(n Node, m Manager, st Status) bool {
	if st.NodeID == "" {
		return n.Voter && (n.Hostname == m.Name || (n.Addr != "" && n.Addr == m.Addr))
	}
	return n.Manager && n.ID == st.NodeID && (n.ID != m.NodeID || n.Voter)
}
