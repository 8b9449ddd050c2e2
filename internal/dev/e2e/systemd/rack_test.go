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

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// rack is an autolocked swarm of systemd hosts: m1 at 10.0.0.1 and so on, at a switch in a
// network namespace of its own.
type rack struct {
	hosts    []agentHost
	managers int // the hosts after them are the workers w1 and so on
	netns    string
	sshKey   string // for root logins on each host whose ssh.service runs
	// moves counts for each slot how often its host was replaced by one with another name and address.
	moves map[int]int
	// binds are mounted on each host, also on a new one.
	binds []string
	// hasDataDisks gives each host a file system of its own for Docker's data root.
	hasDataDisks bool
	// writes are the forwarded requests that can change a store.
	writes requestLog
}

const switchAddr = "10.0.0.254"

func startRack(t *testing.T, managers int, binds ...string) *rack {
	t.Helper()
	r := &rack{managers: managers, binds: binds}
	r.start(t)
	return r
}

func (r *rack) start(t *testing.T) {
	t.Helper()
	tier.NeedRoot(t)
	holder := exec.Command("cat") // exits when its stdin is closed
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	input, err := holder.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, holder.Start())
	t.Cleanup(func() {
		input.Close()
		holder.Wait()
	})
	r.moves = map[int]int{}
	r.netns = fmt.Sprintf("/proc/%d/ns/net", holder.Process.Pid)
	r.onSwitch(t, "ip link add br0 address 02:00:00:00:00:fe up type bridge && ip addr add "+switchAddr+"/24 dev br0")
	r.sshKey = filepath.Join(t.TempDir(), "id_ed25519")
	here(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", r.sshKey)
	for i := range r.managers {
		r.hosts = append(r.hosts, r.newHost(t, i))
	}
	r.powerOn(t)
	r.hosts[0].must(t, "docker", "swarm", "init", "--advertise-addr", "10.0.0.1", "--autolock")
	for i := 1; i < r.managers; i++ {
		r.join(t, i, 0)
	}
	r.awaitManagers(t)
}

func (r *rack) onSwitch(t *testing.T, script string) {
	t.Helper()
	here(t, "nsenter", "--net="+r.netns, "sh", "-c", script)
}

// newHost returns a host with new disks for slot i. It is switched off.
func (r *rack) newHost(t *testing.T, i int) agentHost {
	t.Helper()
	h := newHost(t)
	h.binds = r.binds
	require.WriteFile(t, filepath.Join(h.dir, "root/etc/hostname"), r.name(i)+"\n")
	require.WriteFile(t, filepath.Join(h.dir, "root/etc/ssh/sshd_config.d/test.conf"), e2e.FastKeyExchange)
	r.installSSHKey(t, h)
	if r.hasDataDisks {
		h.addDataDisk(t)
	}
	return agentHost{h}
}

func (r *rack) installSSHKey(t *testing.T, h *host) {
	t.Helper()
	ssh := filepath.Join(h.dir, "root/root/.ssh")
	require.WriteFile(t, filepath.Join(ssh, "config"), "StrictHostKeyChecking accept-new\n")
	here(t, "cp", "-p", r.sshKey, ssh)
	here(t, "cp", r.sshKey+".pub", filepath.Join(ssh, "authorized_keys"))
}

// join makes host i a manager, through the manager via.
func (r *rack) join(t *testing.T, i, via int) {
	t.Helper()
	token := r.hosts[via].must(t, "docker", "swarm", "join-token", "-q", "manager")
	r.hosts[i].must(t, "docker", "swarm", "join", "--token", token, "--advertise-addr", r.address(i), r.address(via))
}

// addWorker boots another host, and joins it as a worker.
func (r *rack) addWorker(t *testing.T) {
	t.Helper()
	i := len(r.hosts)
	r.hosts = append(r.hosts, r.newHost(t, i))
	r.switchOn(t, i)
	r.hosts[i].awaitDocker(t)
	r.hosts[i].must(t, "docker", "swarm", "join", "--token", r.hosts[0].must(t, "docker", "swarm", "join-token", "-q", "worker"), r.address(0))
}

func (r *rack) name(i int) string {
	if r.moves[i] > 0 {
		return "ip-" + strings.ReplaceAll(r.address(i), ".", "-")
	}
	if i >= r.managers {
		return fmt.Sprintf("w%d", i-r.managers+1)
	}
	return fmt.Sprintf("m%d", i+1)
}

func (r *rack) number(i int) int { return 10*r.moves[i] + i + 1 }

func (r *rack) address(i int) string { return fmt.Sprintf("10.0.0.%d", r.number(i)) }

func (r *rack) powerOn(t *testing.T) {
	t.Helper()
	for i := range r.hosts {
		r.switchOn(t, i)
	}
	for _, h := range r.hosts {
		h.awaitDocker(t)
	}
}

func (r *rack) switchOn(t *testing.T, i int) {
	t.Helper()
	r.bootAt(t, r.hosts[i], fmt.Sprint("v", i), r.number(i))
}

// bootAt boots a host at a new link of the switch. Its addresses end with the number.
func (r *rack) bootAt(t *testing.T, h agentHost, link string, number int) {
	t.Helper()
	h.boot(t)
	r.onSwitch(t, fmt.Sprintf("ip link add %s up master br0 type veth peer name eth0 address 02:00:00:00:00:%02x netns %d", link, number, h.pid))
	here(t, "nsenter", "-n", "-t", fmt.Sprint(h.pid), "sh", "-c", fmt.Sprintf("ip addr add 10.0.0.%d/24 dev eth0 && ip link set eth0 up", number))
}

// switchOff kills every process of these hosts.
func (r *rack) switchOff(t *testing.T, slots ...int) {
	t.Helper()
	for _, i := range slots { // a namespace outlives its processes while it has connections
		r.onSwitch(t, fmt.Sprintf("ip link delete v%d", i))
	}
	for _, i := range slots {
		r.hosts[i].off(t, r.hosts[i].nspawn)
	}
}

// cutPower switches all three hosts off, and boots them again. Unlike a real power
// cut, it loses no write that was not synced.
func (r *rack) cutPower(t *testing.T) {
	t.Helper()
	r.switchOff(t, 0, 1, 2)
	r.powerOn(t)
}

// destroy replaces hosts with new ones that have only their names and addresses, unless they move.
func (r *rack) destroy(t *testing.T, slots ...int) {
	t.Helper()
	r.switchOff(t, slots...)
	for _, i := range slots {
		r.hosts[i] = r.newHost(t, i)
		r.switchOn(t, i)
	}
	for _, i := range slots {
		r.hosts[i].awaitDocker(t)
	}
}

func (r *rack) awaitManagers(t *testing.T) {
	t.Helper()
	for _, h := range r.hosts[:r.managers] {
		require.Eventually(t, "all managers are reachable", func() error {
			if out, _ := h.run("docker", "node", "ls"); strings.Count(out, "Reachable")+strings.Count(out, "Leader") != r.managers {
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
	return r.forwardAt(t, endpoint, "9000")
}

// revokedKey is an access key that gets the answer of Cloudflare R2 to a deleted token. No server here sends a 401.
const revokedKey = "revoked"

func (r *rack) forwardAt(t *testing.T, endpoint, port string) string {
	t.Helper()
	target, err := url.Parse(endpoint)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	return r.serve(t, port, func(w http.ResponseWriter, request *http.Request) {
		if strings.Contains(request.Header.Get("Authorization"), "Credential="+revokedKey+"/") {
			http.Error(w, "<Error><Code>Unauthorized</Code><Message>Unauthorized</Message></Error>", http.StatusUnauthorized)
			return
		}
		if request.Method != http.MethodGet && request.Method != http.MethodHead {
			r.writes.add(request, request.Method+" "+request.URL.Path)
		}
		proxy.ServeHTTP(w, request)
	})
}

// serve starts a server on the switch, and returns its URL.
func (r *rack) serve(t *testing.T, port string, handler http.HandlerFunc) string {
	t.Helper()
	var l net.Listener
	require.NoError(t, lab.InNetwork(r.netns, func() (err error) {
		l, err = net.Listen("tcp", switchAddr+":"+port)
		return err
	}))
	server := &http.Server{Handler: handler}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String()
}
