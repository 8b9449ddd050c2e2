package file

import (
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

func TestCompareMounts(t *testing.T) {
	const (
		root  = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
		old   = `2 1 8:17 / /mnt/my\040disk rw shared:1 - ext4 /dev/sdb1 rw` + "\n"
		bind  = `3 2 8:17 /swarm /mnt/my\040disk/swarm rw - ext4 /dev/sdb1 rw` + "\n"
		other = `4 1 8:33 / /mnt/my\040disk rw - ext4 /dev/sdc1 rw` + "\n"
		// The kernel puts a propagated mount below one that is already there.
		oldOnTop = `2 4 8:17 / /mnt/my\040disk rw - ext4 /dev/sdb1 rw` + "\n"
		rootBind = `5 1 8:1 /mnt/my\040disk/swarm /mnt/my\040disk/swarm rw - ext4 /dev/sda1 rw` + "\n"
		sibling  = `6 2 8:17 /metrics /mnt/my\040disk/metrics rw - ext4 /dev/sdb1 rw` + "\n"
		volume   = `7 1 8:1 /data /mnt/my\040disk/swarm rw - ext4 /dev/sda1 rw` + "\n"
		chroot   = "1 0 8:49 / / rw - ext4 /dev/sdd1 rw\n9 1 8:49 /var/lib/docker /var/lib/docker rw - ext4 /dev/sdd1 rw\n"
		autofs   = `8 1 0:40 / /mnt/my\040disk rw - autofs systemd-1 rw` + "\n"
		share    = `2 1 0:50 / /mnt/my\040disk rw - nfs4 nas:/x rw` + "\n" + `3 2 0:50 /swarm /mnt/my\040disk/swarm rw - nfs4 nas:/x rw` + "\n"
	)
	for name, c := range map[string]struct {
		own, host string
		stale     bool
	}{
		"unchanged":               {root + old + bind, root + old, false},
		"unmounted":               {root + old + bind, root, true},
		"swapped":                 {root + oldOnTop + bind + other, root + other, true},
		"kept by another bind":    {root + old + sibling, root, true},
		"mounted after the start": {root + rootBind + other, root + other, false},
		"mount did not propagate": {root + rootBind, root + other, true},
		"a volume":                {root + volume, root, false},
		"a chroot with dockerd":   {chroot, root, false},
		"automounted disk gone":   {root + old + bind, root + autofs, true},
		"automounted share idle":  {root + share, root + autofs, false},
		"the host is hidden":      {root + old + bind, "", false},
	} {
		err := compareMounts(mounts.Parse(c.own), mounts.Parse(c.host), "/mnt/my disk/swarm")
		if errors.Is(err, ErrStaleMount) != c.stale {
			t.Errorf("%s: %v", name, err)
		}
	}
}
