package workload

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Name returns the platform of a node in the notation for images, such as linux/amd64. It returns "" if the
// platform is not known.
func (p Platform) Name() string {
	arch := goArch(p.Arch)
	switch {
	case arch == "":
		return ""
	case strings.HasPrefix(arch, "armv"):
		arch = "arm"
	case arch == "i386", arch == "i686":
		arch = "386"
	}
	return cmp.Or(p.OS, "linux") + "/" + arch
}

// StackImageLabel has the image in the stack file. While it is unchanged, a deployment may keep the service's image.
const StackImageLabel = "com.docker.stack.image"

// SwitchImage sets an image that lasts until the next deployment.
func (s *Service) SwitchImage(image string) {
	s.Image = image
	if s.Labels[StackImageLabel] != "" {
		s.Labels = maps.Clone(s.Labels)
		s.Labels[StackImageLabel] = image
	}
}

// UnpreparedOn returns the IDs of the nodes that have not created the container for the newest task of a replica.
// Only such a node can tell whether it lacks the image, because the errors differ between versions of Docker Engine.
func (m *Model) UnpreparedOn(name string) (nodeIDs []string) {
	s := cmp.Or(m.service(name), &service{})
	seen := map[slotKey]bool{}
	for _, t := range s.tasks {
		key := s.keyOf(slot{Task: t})
		if t.NodeID == "" || seen[key] {
			continue
		}
		seen[key] = true
		if !t.HasContainer && slices.Contains([]string{"assigned", "accepted", "preparing", "rejected"}, t.State) {
			nodeIDs = append(nodeIDs, t.NodeID)
		}
	}
	return nodeIDs
}

// HasRunningTask reports whether a task of a service runs.
func (m *Model) HasRunningTask(name string) bool {
	return slices.ContainsFunc(cmp.Or(m.service(name), &service{}).slots, func(t slot) bool { return t.State == "running" })
}

// IsRejectedOn reports whether a node has refused a task of a service, and the service runs fewer tasks than it should.
func (m *Model) IsRejectedOn(name, nodeID string) bool {
	s := cmp.Or(m.service(name), &service{})
	running := slices.DeleteFunc(slices.Clone(s.slots), func(t slot) bool { return t.State != "running" })
	lacksTask := len(running) < s.Replicas
	if s.Global {
		lacksTask = !slices.ContainsFunc(running, func(t slot) bool { return t.NodeID == nodeID })
	}
	isRejected := func(t *Task) bool { return t.NodeID == nodeID && t.State == "rejected" }
	return lacksTask && !s.Job && !s.Finished && slices.ContainsFunc(s.tasks, isRejected)
}
