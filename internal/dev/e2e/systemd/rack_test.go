package systemd_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// rack is an autolocked swarm of systemd hosts: m1 at 10.0.0.1 and so on, at a switch in a
// network namespace of its own.
type rack struct {
	hosts  []agentHost
	netns  string
	cables int
}

const switchAddr = "10.0.0.254"

func startRack(t *testing.T, managers int) *rack {
	t.Helper()
	tier.NeedRoot(t)
	holder := exec.Command("cat") // it ends when its input does
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	input, err := holder.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, holder.Start())
	t.Cleanup(func() {
		input.Close()
		holder.Wait()
	})
	r := &rack{netns: fmt.Sprintf("/proc/%d/ns/net", holder.Process.Pid)}
	r.onSwitch(t, "ip link add br0 address 02:00:00:00:00:fe up type bridge && ip addr add "+switchAddr+"/24 dev br0")
	for i := range managers {
		h := newHost(t)
		require.WriteFile(t, filepath.Join(h.dir, "root/etc/hostname"), fmt.Sprintf("m%d\n", i+1))
		r.hosts = append(r.hosts, agentHost{h})
	}
	r.powerOn(t)
	r.hosts[0].must(t, "docker", "swarm", "init", "--advertise-addr", "10.0.0.1", "--autolock")
	token := r.hosts[0].must(t, "docker", "swarm", "join-token", "-q", "manager")
	for i, h := range r.hosts[1:] {
		h.must(t, "docker", "swarm", "join", "--token", token, "--advertise-addr", fmt.Sprintf("10.0.0.%d", i+2), "10.0.0.1")
	}
	r.awaitManagers(t)
	return r
}

func (r *rack) onSwitch(t *testing.T, script string) {
	t.Helper()
	here(t, "nsenter", "--net="+r.netns, "sh", "-c", script)
}

func (r *rack) powerOn(t *testing.T) {
	t.Helper()
	for i, h := range r.hosts {
		h.boot(t)
		r.cables++
		r.onSwitch(t, fmt.Sprintf("ip link add v%d up master br0 type veth peer name eth0 address 02:00:00:00:00:%02x netns %d", r.cables, i+1, h.pid))
		here(t, "nsenter", "-n", "-t", fmt.Sprint(h.pid), "sh", "-c", fmt.Sprintf("ip addr add 10.0.0.%d/24 dev eth0 && ip link set eth0 up", i+1))
	}
	for _, h := range r.hosts {
		h.awaitDocker(t)
	}
}

// cutPower kills every process of every host, and boots them again. Unlike a real power
// cut, it loses no write that was not synced.
func (r *rack) cutPower(t *testing.T) {
	t.Helper()
	for i := range r.hosts { // a namespace outlives its processes while it has connections
		r.onSwitch(t, fmt.Sprintf("ip link delete v%d", r.cables-i))
	}
	for _, h := range r.hosts {
		h.off(t, h.nspawn)
	}
	r.powerOn(t)
}

func (r *rack) awaitManagers(t *testing.T) {
	t.Helper()
	for _, h := range r.hosts {
		require.Eventually(t, "all managers are reachable", func() error {
			if out, _ := h.run("docker", "node", "ls"); strings.Count(out, "Reachable")+strings.Count(out, "Leader") != len(r.hosts) {
				time.Sleep(time.Second) // each try starts a docker
				return fmt.Errorf("docker node ls: %s", out)
			}
			return nil
		})
	}
}

// forward lets the hosts reach a server on this machine's loopback, and returns its URL.
func (r *rack) forward(t *testing.T, endpoint string) string {
	t.Helper()
	target, err := url.Parse(endpoint)
	require.NoError(t, err)
	var l net.Listener
	require.NoError(t, lab.InNetwork(r.netns, func() (err error) {
		l, err = net.Listen("tcp", switchAddr+":9000")
		return err
	}))
	proxy := &http.Server{Handler: httputil.NewSingleHostReverseProxy(target)}
	go proxy.Serve(l)
	t.Cleanup(func() { proxy.Close() })
	return "http://" + l.Addr().String()
}
