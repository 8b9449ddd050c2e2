package drills_test

import (
	"fmt"
	"net"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// testDrillUnreached kills a manager and drills its snapshot, selected by name, on another manager.
// While dockerd listens in the sandbox, the dead manager's address must stay unreachable.
func testDrillUnreached(f *e2e.Fixture, gone, node, engine, snapshot string) {
	f.Helper()
	f.Kill(gone)
	addr := net.JoinHostPort(f.Node(gone).Address.String(), "2377")
	b := f.Begin(node, f.DrillArgs(engine, "-o", "json", "--snapshot", snapshot)...)
	host := 0
	f.Soon("the host of the drill is there", func() bool { host = hostOfDrill(b.Cmd.Process.Pid); return host != 0 })
	stop, dialled := make(chan struct{}), make(chan int, 1)
	go func() { dialled <- dialAsLongAs(f, stop, host, addr) }()
	out, stderr, code := b.End()
	close(stop)
	if n := <-dialled; n == 0 {
		f.Error("the drill's dockerd was never seen to listen")
	}
	if code != 0 {
		f.Fatalf("drill: exit %d\n%s%s", code, out, stderr)
	}
	var r drill.Report
	f.Decode(out, &r)
	if string(r.Snapshot) != snapshot || r.Hostname != gone {
		f.Errorf("it drilled %s of %s, not %s", r.Snapshot, r.Hostname, snapshot)
	}
	wantNoDrill(f, host)
	f.Start(gone)
	f.Unlock(gone)
}

// dialAsLongAs dials from each host of the swarm whenever the address has just responded inside the
// sandbox. It returns the number of such rounds.
func dialAsLongAs(f *e2e.Fixture, stop chan struct{}, host int, addr string) int {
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
		for _, n := range f.Lab.Nodes() {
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
