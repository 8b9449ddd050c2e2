package lab

import "github.com/swarmdr/swarmdr/internal/docker/sandbox"

// For the tests in package lab_test.

func (l *Lab) Cgroups() ([]string, error) { return sandbox.Cgroups(l.cgroupPrefix()) }

func (l *Lab) CgroupPrefix() string { return l.cgroupPrefix() }

func MountsBelow(dir string) (points []string, err error) {
	mounts, err := mountsBelow(dir)
	for _, m := range mounts {
		points = append(points, m.Mountpoint)
	}
	return points, err
}
