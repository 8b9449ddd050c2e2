package e2e

import (
	"fmt"
	"net"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// testDrillUnreached kills a manager and drills its snapshot, selected by name, on another manager.
// While dockerd listens in the sandbox, the dead manager's address must stay unreachable.
func (f *fixture) testDrillUnreached(gone, node, engine, snapshot string) {
	f.Helper()
	f.kill(gone)
	addr := net.JoinHostPort(f.node(gone).Address.String(), "2377")
	b := f.begin(node, f.drillArgs(engine, "-o", "json", "--snapshot", snapshot)...)
	host := 0
	f.soon("the host of the drill is there", func() bool { host = hostOfDrill(b.cmd.Process.Pid); return host != 0 })
	stop, dialled := make(chan struct{}), make(chan int, 1)
	go func() { dialled <- f.dialAsLongAs(stop, host, addr) }()
	out, stderr, code := b.end()
	close(stop)
	if n := <-dialled; n == 0 {
		f.Error("the drill's dockerd was never seen to listen")
	}
	if code != 0 {
		f.Fatalf("drill: exit %d\n%s%s", code, out, stderr)
	}
	var r drill.Report
	f.decode(out, &r)
	if string(r.Snapshot) != snapshot || r.Hostname != gone {
		f.Errorf("it drilled %s of %s, not %s", r.Snapshot, r.Hostname, snapshot)
	}
	f.wantNoDrill(host)
	f.start(gone)
	f.unlock(gone)
}

// dialAsLongAs dials from each host of the swarm whenever the address has just responded inside the
// sandbox. It returns the number of such rounds.
func (f *fixture) dialAsLongAs(stop chan struct{}, host int, addr string) int {
	listened := 0
	for {
		select {
		case <-stop:
			return listened
		case <-time.After(10 * time.Millisecond):
		}
		if dialFrom(fmt.Sprintf("/proc/%d/ns/net", host), addr) != nil {
			continue
		}
		listened++
		for _, n := range f.lab.Nodes() {
			if dialFrom(n.NetNS(), addr) == nil {
				f.Errorf("the host of the drill is reached from %s", n.Name)
			}
		}
	}
}

func dialFrom(ns, addr string) error {
	return lab.InNetwork(ns, func() error {
		conn, err := net.DialTimeout("tcp", addr, time.Second)
		if err == nil {
			_ = conn.Close()
		}
		return err
	})
}
