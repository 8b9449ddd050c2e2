package node

import (
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

func TestExportOf(t *testing.T) {
	for source, want := range map[string]string{
		"nas:/srv": "/srv", "[fd00::1]:/srv": "/srv", ":/srv": "/srv", "//nas/media/a": "media/a",
		"10.0.0.1:6789,10.0.0.2:6789:/apps": "/apps", "w1@id.fs=/apps": "/apps", "/dev/sdb": "",
	} {
		if got := exportOf(source); got != want {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

func TestExportedShare(t *testing.T) {
	table := mountTable{{device: "8:1", root: "/", point: "/"}, {device: "8:1", root: "/srv/my data", point: "/mnt/data"}}
	for path, want := range map[string]string{"/srv/my data/app": "/srv/my data", "/mnt/data/app": "/mnt/data", "/mnt/bare": ""} {
		if got := exportedShare("/\t*(ro)\n/srv/my\\040data\t*(rw)\n", table, path).name; got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestMountArguments(t *testing.T) {
	lookUp := func(host string) ([]string, error) { return []string{"fd00::1", "IP-of-" + host}, nil }
	for _, c := range []struct {
		device, options, want string
		readOnly              uintptr
	}{
		{":/srv", "rw,noatime,addr=nas,nfsvers=4", "addr=IP-of-nas,nfsvers=4", 0},
		{"//nas/media", "ro,username=u,password=a,,b", "addr=IP-of-nas,username=u,password=a,,b", unix.MS_RDONLY},
	} {
		flags, data, err := mountArguments(map[string]string{"device": c.device, "o": c.options}, lookUp)
		if data != c.want || flags&unix.MS_RDONLY != c.readOnly || err != nil {
			t.Errorf("%s: got %#x, %q, %v", c.options, flags, data, err)
		}
	}
}

// A store in one export must not hide the files with its name in another.
func TestExportsOfOneDisk(t *testing.T) {
	table := newMountTable(mounts.Parse(`30 1 0:50 / /nfs/store rw - nfs4 nas:/srv/store rw
31 1 0:50 / /nfs/data rw - nfs4 nas:/srv/data rw
32 1 0:50 / /nfs/all rw - nfs4 nas:/srv rw
`))
	if got, want := table.namesOf("/nfs/store/swarm"), []string{"/nfs/store/swarm", "/nfs/all/store/swarm"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
