package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lab/task"
)

// applicationServices are the flags of the services that tests of backups, recoveries and the
// autopilot must not harm. HOME, HOME_ID and DIR are replaced. A service with a volume names it
// after itself. The client is global, so that one of its tasks is on another node than the
// server wherever that moves. Both use DNS round robin, because a virtual IP needs IPVS.
var applicationServices = map[string]string{
	"web":     "--replicas 2",
	"db":      "--mount type=volume,src=db,dst=/data",
	"byid":    "--mount type=volume,src=byid,dst=/data --constraint node.id==HOME_ID",
	"byname":  "--mount type=volume,src=byname,dst=/data --constraint node.hostname==HOME",
	"bylabel": "--mount type=volume,src=bylabel,dst=/data --constraint node.labels.role==db",
	"panel":   "--mount type=bind,src=DIR,dst=/data",
	"monitor": "--mode global",
	"server":  "--network backend --endpoint-mode dnsrr --hostname {{.Node.Hostname}} --env " + task.ListenVariable + "=:80",
	"client":  "--network backend --endpoint-mode dnsrr --mode global",
}

// Application is some of applicationServices, with all their data on one node.
type Application struct {
	*Fixture
	Home     string
	Services []string
	Dir      string // bound by panel; all hosts of a lab see it
}

// DeployApplication starts the named services, or all, through a manager, and writes a file
// into each volume and the bound directory. The unpinned ones start on home, because all other
// nodes are paused meanwhile. It gives home the label role=db.
func (f *Fixture) DeployApplication(manager, home string, services ...string) *Application {
	f.Helper()
	if len(services) == 0 {
		services = slices.Sorted(maps.Keys(applicationServices))
	}
	var others []string
	for _, n := range f.Nodes(manager) {
		if n.Description.Hostname != home && n.Spec.Availability == "active" {
			others = append(others, n.ID)
		}
	}
	setOthers := func(availability string) {
		for _, id := range others {
			f.Succeed(manager, "docker node update --availability "+availability+" "+id)
		}
	}
	setOthers("pause")
	f.Succeed(manager, "docker node update --label-add role=db "+f.NodeID(home))
	// TempDir may be below /dev/shm, and a path below /dev does not count as data.
	dir, err := os.MkdirTemp("/var/tmp", tier.TempPrefix())
	f.Check(err)
	f.Cleanup(func() { f.Check(os.RemoveAll(dir)) })
	a := &Application{f, home, services, dir}
	f.Write(filepath.Join(dir, "rows"), "panel")
	if slices.Contains(services, "server") {
		f.Succeed(manager, "docker network create --driver overlay --internal backend")
	}
	placeholders := strings.NewReplacer("HOME_ID", f.NodeID(home), "HOME", home, "DIR", dir)
	for _, name := range services {
		f.Succeed(manager, fmt.Sprintf("docker service create --detach --no-resolve-image --name %s %s %s",
			name, placeholders.Replace(applicationServices[name]), lab.TaskImage))
	}
	for _, name := range services {
		if node := a.AwaitTask(manager, name); a.hasVolume(name) {
			f.Write(a.DataFile(node, name), name)
		}
	}
	setOthers("active")
	if slices.Contains(services, "client") && len(others) > 0 {
		f.WaitFor("a client on another node", func() bool { return len(a.TaskNodes(manager, "client")) > 1 })
	}
	return a
}

func (a *Application) hasVolume(service string) bool {
	return strings.Contains(applicationServices[service], "type=volume")
}

// DataFile returns the path of the test file in the service's volume on that node.
func (a *Application) DataFile(node, service string) string {
	a.Helper()
	return filepath.Join(strings.TrimSpace(a.Succeed(node, "docker volume inspect --format '{{.Mountpoint}}' "+service)), "rows")
}

// TaskNodes returns the nodes that the manager lists with a running task of the service.
func (a *Application) TaskNodes(manager, service string) (nodes []string) {
	a.Helper()
	out, _ := a.Shell(manager, "docker service ps --filter desired-state=running --format '{{.Node}} {{.CurrentState}}' "+service)
	for line := range strings.Lines(out) {
		if name, _, running := strings.Cut(line, " Running"); running {
			nodes = append(nodes, name)
		}
	}
	return nodes
}

// AwaitTask returns a node that runs a task of the service.
func (a *Application) AwaitTask(manager, service string) (node string) {
	a.Helper()
	a.WaitFor("a task of "+service, func() bool {
		for _, node = range a.TaskNodes(manager, service) {
			return true
		}
		return false
	})
	return node
}

// WantData waits until each service runs, and checks that its volume or directory has the data,
// and that a client reaches the server from another node, if there is one.
func (a *Application) WantData(manager string) {
	a.Helper()
	for _, name := range a.Services {
		switch node := a.AwaitTask(manager, name); {
		case a.hasVolume(name):
			if data, err := os.ReadFile(a.DataFile(node, name)); string(data) != name {
				a.Errorf("service %s runs on %s without its data from %s: %v", name, node, a.Home, err)
			}
		case name == "panel":
			a.WaitFor("panel to see its file", func() bool {
				data, _ := a.Shell(a.AwaitTask(manager, name), "cat /proc/$(docker inspect --format '{{.State.Pid}}' "+ContainerOf(name)+")/root/data/rows")
				return data == name
			})
		case name == "client":
			a.WaitFor("a client to reach the server", func() bool {
				nodes := a.TaskNodes(manager, name)
				return slices.ContainsFunc(nodes, func(node string) bool {
					server := a.CallServer(node)
					return server != "" && (server != node || len(nodes) == 1)
				})
			})
		}
	}
}

// CallServer has the client on a node call the server by its name. It returns the node of the
// server, or nothing if the call fails.
func (a *Application) CallServer(node string) string {
	a.Helper()
	out, code := a.Shell(node, "docker exec --env "+task.CallVariable+"=server:80 "+ContainerOf("client")+" /swarmdr lab task")
	if code != 0 {
		return ""
	}
	return out
}

// ContainerOf is shell text for a running container of the service on that host.
func ContainerOf(service string) string {
	return "$(docker ps --quiet --filter label=com.docker.swarm.service.name=" + service + " | head -1)"
}
