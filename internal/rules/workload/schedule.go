package workload

import "slices"

// cluster is the nodes after some changes, and what their tasks use.
type cluster struct {
	nodes []node
	used  []usage
}

// usage is the resource usage of a node's tasks.
type usage struct {
	reserved Resources
	ports    []string
	limited  []*service // one for each task of a service with MaxPerNode
}

func (u *usage) add(s *service) {
	u.reserved.NanoCPUs += s.Reserved.NanoCPUs
	u.reserved.MemoryBytes += s.Reserved.MemoryBytes
	u.ports = append(u.ports, s.HostPorts...)
	if s.MaxPerNode > 0 {
		u.limited = append(u.limited, s)
	}
}

// fits reports whether the scheduler could assign one more task of s to node i if it is ready.
func (c *cluster) fits(s *service, i int) bool {
	n := &c.nodes[i]
	u := &c.used[i]
	if n.Availability != Active || !s.matches(n) || slices.ContainsFunc(s.HostPorts, func(p string) bool { return slices.Contains(u.ports, p) }) {
		return false
	}
	if s.Reserved != (Resources{}) && (u.reserved.NanoCPUs+s.Reserved.NanoCPUs > n.Resources.NanoCPUs ||
		u.reserved.MemoryBytes+s.Reserved.MemoryBytes > n.Resources.MemoryBytes) {
		return false
	}
	replicas := 0
	for _, other := range u.limited {
		if other == s {
			replicas++
		}
	}
	return s.MaxPerNode == 0 || replicas < s.MaxPerNode
}

// place assigns each task that left a node to the first node that fits, and returns the old
// nodes of those that fit nowhere. Where services compete for ports or resources, the real
// scheduler may strand another one of them.
//
// The tasks of a global service do not move. They count as stranded if no task is left.
func (c *cluster) place(s *service, moving []*slot) (stranded []string) {
	if s.Global && len(moving) < len(s.slots) {
		return nil
	}
	i := 0
	for _, t := range moving {
		if t.NodeID == "" {
			continue
		}
		for i < len(c.nodes) && !(c.nodes[i].Ready && c.fits(s, i)) {
			i++
		}
		if i == len(c.nodes) {
			stranded = append(stranded, t.NodeID)
		} else if !s.Global {
			c.used[i].add(s)
		}
	}
	return stranded
}
