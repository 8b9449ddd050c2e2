package workload

import (
	"slices"
	"testing"
)

func TestShareWriters(t *testing.T) {
	nfs := map[string]string{"type": "nfs", "device": ":/export", "o": "addr=nas"}
	policy := Policy{Shares: []string{"/chosen"}}
	policy.Runs.NoteShared(SharedData{Data: Data{Bind, "/nas/app"}, Share: "/nas"}, SharedData{Data: Data{Volume, "manual"}, Share: "manual"})
	reader := Service{ID: "r", Name: "reader", Replicas: 1, Mounts: []Mount{{Type: Volume, Source: "media", Options: nfs, ReadOnly: true}}}
	shareAt := func(path string) string { return map[string]string{"/here/app": "/here"}[path] }
	for name, c := range map[string]struct {
		mount    Mount
		storage  string
		isShared bool
	}{
		"NFS volume":           {Mount{Type: Volume, Source: "v", Options: nfs}, "nfs volume v", true},
		"anonymous NFS volume": {Mount{Type: Volume, Target: "/data", Options: nfs}, "nfs volume at /data", true},
		"CIFS with a password": {Mount{Type: Volume, Source: "v", Options: map[string]string{"type": "cifs", "o": "password=x"}}, "cifs volume v", true},
		"defined elsewhere":    {Mount{Type: Volume, Source: "media"}, "nfs volume media", true},
		"made by hand":         {Mount{Type: Volume, Source: "manual"}, "manual", true},
		"recorded path":        {Mount{Type: Bind, Source: "/nas/app"}, "/nas", true},
		"path without backups": {Mount{Type: Bind, Source: "/nas/{{.Task.ID}}"}, "/nas", true},
		"volume that binds":    {Mount{Type: Volume, Source: "v", Options: map[string]string{"o": "bind", "device": "/nas/v"}}, "/nas", true},
		"chosen path":          {Mount{Type: Bind, Source: "/chosen/app"}, "/chosen/app", true},
		"mounted on this host": {Mount{Type: Bind, Source: "/here/app"}, "/here", true},
		"unknown path":         {Mount{Type: Bind, Source: "/nas2"}, "/nas2", false},
		"plugin":               {Mount{Type: Volume, Source: "v", Driver: "rclone"}, "plugin volume v", false},
		"CSI":                  {Mount{Type: "cluster", Source: "v"}, "plugin volume v", false},
		"block device":         {Mount{Type: Volume, Source: "v", Options: map[string]string{"type": "xfs", "device": "/dev/rbd0"}}, "volume v", false},
		"read-only":            {mount: Mount{Type: Bind, Source: "/nas/app", ReadOnly: true}},
		"plain volume":         {mount: Mount{Type: Volume, Source: "v"}},
		"tmpfs":                {mount: Mount{Type: "tmpfs"}},
		"socket":               {mount: Mount{Type: Bind, Source: "/var/run/docker.sock"}},
	} {
		for replicas := range 2 {
			app := Service{ID: "a", Name: "app", Replicas: replicas, Mounts: []Mount{c.mount}}
			var want []ShareWriter
			if c.storage != "" {
				want = []ShareWriter{{"app", c.storage, c.isShared, replicas == 0}}
			}
			if got := New(Swarm{Policy: policy, Services: []Service{app, reader}}).ShareWriters(shareAt); !slices.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		}
	}
}
