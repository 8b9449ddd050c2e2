package workload

import (
	"cmp"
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

// AwaitsImage reports whether the tasks of a service fail for lack of their image, or are still pulling it.
func (m *Model) AwaitsImage(name string) bool {
	s := cmp.Or(m.service(name), &service{})
	hasTask := func(state string) bool {
		return slices.ContainsFunc(s.slots, func(t slot) bool { return t.State == state })
	}
	return (s.lackedImage() && !hasTask("starting")) || (s.lastError == "" && hasTask("preparing"))
}

func (s *service) lackedImage() bool {
	return slices.ContainsFunc([]string{"no such image", "pull access denied", "failed to resolve reference"}, func(text string) bool {
		return strings.Contains(strings.ToLower(s.lastError), text)
	})
}

// HasRunningTask reports whether a task of a service runs.
func (m *Model) HasRunningTask(name string) bool {
	return slices.ContainsFunc(cmp.Or(m.service(name), &service{}).slots, func(t slot) bool { return t.State == "running" })
}
