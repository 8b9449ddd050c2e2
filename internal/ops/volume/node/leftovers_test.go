package node

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

type replacedEngine struct {
	containers []engine.Container
	volumes    map[string]*engine.Volume
}

func (e replacedEngine) AllContainers(context.Context) ([]engine.Container, error) {
	return e.containers, nil
}

func (e replacedEngine) VolumeNames(context.Context) ([]string, error) {
	return slices.Collect(maps.Keys(e.volumes)), nil
}

func (e replacedEngine) Volume(_ context.Context, name string) (*engine.Volume, error) {
	return e.volumes[name], nil
}

func TestFindLeftovers(t *testing.T) {
	dir := t.TempDir()
	mkdir := func(name string) string {
		require.NoError(t, os.MkdirAll(dir+name, 0o700))
		return dir + name
	}
	cfg := config.Default()
	cfg.StateDir = mkdir("/own/state")
	require.NoError(t, os.WriteFile(mkdir("/own/state/"+taskBindsDir)+"a", []byte(mkdir("/marked")), 0o600))
	require.NoError(t, unix.Mkfifo(dir+"/pipe", 0o600))
	written := time.Now().Add(time.Hour).Truncate(time.Second)
	require.NoError(t, os.Chtimes(mkdir("/volumes/db/_data/inner"), written, written))
	docker := replacedEngine{volumes: map[string]*engine.Volume{"nfs": {Driver: "local", Options: map[string]string{"type": "nfs"}}}}
	for _, name := range []string{"db", "both", "compose", "orphan", strings.Repeat("a", 64)} {
		docker.volumes[name] = &engine.Volume{Driver: "local", Mountpoint: mkdir("/volumes/" + name + "/_data")}
	}
	docker.containers = []engine.Container{
		{Name: "outside", Mounts: []engine.ContainerMount{{Volume: "both"}, {Volume: "compose"}, {Path: "/"}}},
		{ServiceID: "1", Service: "web", Mounts: []engine.ContainerMount{
			{Volume: "both"}, {Volume: "nfs", Writable: true}, {Path: mkdir("/uploads")}, {Path: dir + "/own"}, {Path: dir + "/pipe"}, {Path: dir + "/gone"}, {Path: "/etc"},
		}},
	}
	backup := &volumes.Backup{Service: "shop", Started: time.Now()}
	backup.Parts = []volumes.Part{{Data: workload.Data{Kind: workload.Volume, Source: "db"}}, {Data: workload.Data{Kind: workload.Bind, Source: mkdir("/unmounted")}, Shared: true}}

	all, err := FindLeftovers(t.Context(), host.New(cfg, host.Options{DockerHost: "unix://" + dir + "/none"}), docker, []*volumes.Backup{backup})
	require.NoError(t, err)
	got := "\n"
	for _, l := range all {
		got += fmt.Sprintf("%s %v movable=%t shared=%t writer=%t\n", strings.TrimPrefix(l.Source, dir), l.Services, l.IsMovable, l.IsShared, l.HasWriter)
		if l.Source == "db" && (!l.LastWrite.Equal(written) || !l.LastBackup.Equal(backup.Started) || l.DataRoot != dir) {
			t.Errorf("%#v", l)
		}
	}
	const want = `
/own [web] movable=false shared=false writer=false
/unmounted [shop] movable=false shared=true writer=false
/uploads [web] movable=true shared=false writer=false
both [web] movable=false shared=false writer=false
db [shop] movable=true shared=false writer=false
nfs [web] movable=false shared=true writer=true
orphan [] movable=true shared=false writer=false
/marked [] movable=true shared=false writer=false
`
	if got != want {
		t.Errorf("got%swant%s", got, want)
	}
}

func TestSystemDirectory(t *testing.T) {
	for path, want := range map[string]bool{
		"/etc/ssh": true, "/usr/local/bin": true, "/home/ann": true, "/root/.ssh": true, "/var/log/app": true, "/srv": true,
		"/home/ann/shop": false, "/srv/shop": false, "/data": false, "/library": false,
	} {
		if systemDirectory.MatchString(path) != want {
			t.Errorf("%s: want %t", path, want)
		}
	}
}

func TestOnlyLocalDisksAreMovable(t *testing.T) {
	for kind, want := range map[string]bool{"ext4": true, "virtiofs": false, "fuse.mergerfs": false} {
		s := leftoverSearch{mounts: mountTable{{point: "/", kind: kind}}}
		l := Leftover{Path: t.TempDir(), IsMovable: true}
		if isData, err := s.inspect(&l); !isData || err != nil || l.IsMovable != want {
			t.Errorf("%s: got %+v, %v", kind, l, err)
		}
	}
}
