package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// applicationServices are the flags of the services that tests of backups, recoveries and the
// autopilot must not harm. HOME, HOME_ID and DIR are replaced. A service with a volume names it
// after itself.
var applicationServices = map[string]string{
	"web":     "--replicas 2",
	"db":      "--mount type=volume,src=db,dst=/data",
	"byid":    "--mount type=volume,src=byid,dst=/data --constraint node.id==HOME_ID",
	"byname":  "--mount type=volume,src=byname,dst=/data --constraint node.hostname==HOME",
	"bylabel": "--mount type=volume,src=bylabel,dst=/data --constraint node.labels.role==db",
	"panel":   "--mount type=bind,src=DIR,dst=/data",
	"monitor": "--mode global",
}

// application is some of applicationServices, with all their data on one node.
type application struct {
	*fixture
	home     string
	services []string
}

// deployApplication starts the named services through a manager, and writes a file into each
// volume. The unpinned ones start on home, because all other nodes are paused meanwhile. It
// gives home the label role=db.
func (f *fixture) deployApplication(manager, home string, services ...string) *application {
	f.Helper()
	a := &application{f, home, services}
	var others []string
	for _, n := range f.nodes(manager) {
		if n.Description.Hostname != home && n.Spec.Availability == "active" {
			others = append(others, n.ID)
		}
	}
	setOthers := func(availability string) {
		for _, id := range others {
			f.succeed(manager, "docker node update --availability "+availability+" "+id)
		}
	}
	setOthers("pause")
	f.succeed(manager, "docker node update --label-add role=db "+f.nodeID(home))
	// TempDir may be below /dev/shm, and a path below /dev does not count as data.
	dir, err := os.MkdirTemp("/var/tmp", "swarmdr-test-")
	f.check(err)
	f.Cleanup(func() { f.check(os.RemoveAll(dir)) })
	placeholders := strings.NewReplacer("HOME_ID", f.nodeID(home), "HOME", home, "DIR", dir)
	for _, name := range services {
		f.succeed(manager, fmt.Sprintf("docker service create --detach --no-resolve-image --name %s %s %s",
			name, placeholders.Replace(applicationServices[name]), lab.TaskImage))
	}
	for _, name := range services {
		if node := a.awaitTask(manager, name); a.hasVolume(name) {
			f.write(a.dataFile(node, name), name)
		}
	}
	setOthers("active")
	return a
}

func (a *application) hasVolume(service string) bool {
	return strings.Contains(applicationServices[service], "type=volume")
}

func (a *application) dataFile(node, service string) string {
	a.Helper()
	return filepath.Join(strings.TrimSpace(a.succeed(node, "docker volume inspect --format '{{.Mountpoint}}' "+service)), "rows")
}

// awaitTask returns a node that runs a task of the service.
func (a *application) awaitTask(manager, service string) (node string) {
	a.Helper()
	a.waitFor("a task of "+service, func() bool {
		out, _ := a.shell(manager, "docker service ps --filter desired-state=running --format '{{.Node}} {{.CurrentState}}' "+service)
		for line := range strings.Lines(out) {
			if name, _, running := strings.Cut(line, " Running"); running {
				node = name
			}
		}
		return node != ""
	})
	return node
}

// wantData waits until each service runs, and checks that its volume has the data.
func (a *application) wantData(manager string) {
	a.Helper()
	for _, name := range a.services {
		if node := a.awaitTask(manager, name); a.hasVolume(name) {
			if data, err := os.ReadFile(a.dataFile(node, name)); string(data) != name {
				a.Errorf("service %s runs on %s without its data from %s: %v", name, node, a.home, err)
			}
		}
	}
}
