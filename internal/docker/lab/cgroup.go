package lab

import (
	"crypto/sha256"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
)

// cgroupPrefix returns the beginning of the names of the lab's cgroups. It
// depends on the directory, so that several labs do not collide.
func (l *Lab) cgroupPrefix() string {
	sum := sha256.Sum256([]byte(l.dir))
	return fmt.Sprintf("/swarmdr-lab-%x-", sum[:4])
}

func (l *Lab) removeCgroups() error { return sandbox.RemoveCgroups(l.cgroupPrefix()) }
