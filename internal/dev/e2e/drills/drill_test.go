package drills_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// TestDrill drills the snapshot of a running swarm on one of its managers.
func TestDrill(t *testing.T) {
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewSharedFixture(t, c)
		f.Populate("m1")
		for _, n := range f.Lab.Nodes() {
			f.WaitFor(n.Name+" runs a task", func() bool { return f.Tasks(n.Name) == 1 })
		}
		older := f.Backup("m2", "--mode", "hot")
		f.Backup("m2", "--mode", "hot")
		testDrill(f, "m2", c.Engine)
		t.Run("faults", func(t *testing.T) { testDrillFaults(f.With(t), c, older.Name) })
	})
}

func testDrillFaults(f *e2e.Fixture, c e2e.SwarmCase, older string) {
	tier.Need(f, tier.E2E)
	testDrillMeddled(f, "m2", c.Engine)
	testDrillKilled(f, "m2", c.Engine)
	testDrillUnreached(f, "m2", "m1", c.Engine, older)
	testDrillRefused(f, "m2", c.Engine, c.Autolock)
}

// testDrill runs a drill on a host, watches it from outside, and checks that the swarm is unchanged.
func testDrill(f *e2e.Fixture, node, engine string) {
	f.Helper()
	before := swarmNow(f, "m1")
	var (
		reports string
		r       drill.Report
		w       *drillWatch
	)
	f.WaitFor("the engine of a drill is seen while it leads", func() bool { // it is the leader only briefly
		reports = filepath.Join(f.TempDir(), "report")
		r, w = watchedDrill(f, node, f.DrillArgs(engine, "-o", "json", "--report", reports+".json", "--report", reports+".xml", "--report", reports+".txt"))
		return w.led > 0
	})
	if !r.OK || r.RecoveryMS <= 0 || r.Hostname != node || r.Store != f.Store() || len(r.Closed.Routes) != 0 || r.Closed.Containers != 0 {
		f.Errorf("report %+v", r)
	}
	for _, kind := range []string{"node", "service", "network", "secret", "config", "cluster"} {
		if c := r.Compared[kind]; c.Snapshot == 0 || c.Same+c.Newer != c.Snapshot || c.Snapshot != r.Contents.Objects[kind] {
			f.Errorf("%s: %+v of %d", kind, c, r.Contents.Objects[kind])
		}
	}
	if c := r.Compared["secret"]; c.Same != c.Snapshot {
		f.Errorf("secrets are not the same bytes: %+v", c)
	}
	f.Logf("a recovery takes %v, the drill took %v; %d looks at the host", r.Recovery(), r.Took(), w.looks)
	wantSigned(f, node, reports)
	wantVerified(f, node, reports, r)
	wantUnharmed(f, before)
	wantNoDrill(f, w.host)
}

// watchedDrill runs a drill with JSON output, which must succeed.
func watchedDrill(f *e2e.Fixture, node string, args []string) (r drill.Report, w *drillWatch) {
	f.Helper()
	begun := f.Begin(node, args...)
	w = watchDrill(f, begun.Cmd.Process.Pid, node)
	out, stderr, code := begun.End()
	w.end()
	if code != 0 {
		f.Fatalf("drill: exit %d\n%s%s", code, out, stderr)
	}
	f.WantNo(out + stderr)
	f.Decode(out, &r)
	return r, w
}

// swarmNow describes the state that a drill must not change.
func swarmNow(f *e2e.Fixture, node string) string {
	f.Helper()
	var lines []string
	for _, n := range f.Nodes(node) {
		leads := n.ManagerStatus != nil && n.ManagerStatus.Leader
		lines = append(lines, fmt.Sprint(n.ID, n.Description.Hostname, n.Spec.Availability, n.Status.State, leads))
	}
	slices.Sort(lines)
	for _, m := range f.Managers() {
		pos := struct {
			Term uint64 `json:"term"`
		}{}
		f.Decode(f.On(m, "recover", "evidence", "-o", "json"), &pos)
		lines = append(lines, fmt.Sprint(m, " term ", pos.Term))
	}
	for _, n := range f.Lab.Nodes() {
		lines = append(lines, n.Name+" runs "+f.Container(n.Name))
	}
	return strings.Join(lines, "\n")
}

// wantUnharmed checks that the nodes, the leader, the containers and the raft term are unchanged. Any
// election would have raised the term.
func wantUnharmed(f *e2e.Fixture, before string) {
	f.Helper()
	if after := swarmNow(f, "m1"); after != before {
		f.Errorf("the swarm was\n%s\nand is\n%s", before, after)
	}
}

func wantSigned(f *e2e.Fixture, node, reports string) {
	f.Helper()
	pub, err := os.ReadFile(filepath.Join(f.Node(node).Dir(), "swarmdr/signing.pub"))
	f.Check(err)
	for _, suffix := range []string{".json", ".xml", ".txt"} {
		text, err := os.ReadFile(reports + suffix)
		f.Check(err)
		signature, err := os.ReadFile(reports + suffix + ".sig")
		f.Check(err)
		by, err := drill.Verify(text, signature, []string{strings.TrimSpace(string(pub))})
		if err != nil || by == "" {
			f.Errorf("%s: signed by %q, %v", suffix, by, err)
		}
		text[len(text)/2]++
		if _, err := drill.Verify(text, signature, []string{strings.TrimSpace(string(pub))}); !errors.Is(err, drill.ErrUnsigned) {
			f.Errorf("%s, changed: %v", suffix, err)
		}
		f.WantNo(string(text))
	}
}

// drillWatch polls a drill's sandbox from outside, as often as it can.
type drillWatch struct {
	*e2e.Fixture
	peers []string
	host  int // pid of its first process
	looks int // polls of dockerd
	led   int // polls while dockerd was the leader
	stop  chan struct{}
	done  chan error
}

// watchDrill waits until the sandbox exists.
func watchDrill(f *e2e.Fixture, pid int, node string) *drillWatch {
	f.Helper()
	w := &drillWatch{Fixture: f, stop: make(chan struct{}), done: make(chan error, 1)}
	for _, other := range f.Others(node) {
		w.peers = append(w.peers, f.Node(other).Address.String())
	}
	f.Soon("the host of the drill listens", func() bool {
		w.host = hostOfDrill(pid)
		return w.host != 0 && e2e.Exists(w.path("/run/docker.sock"))
	})
	go func() { w.done <- w.watch() }()
	return w
}

// hostOfDrill returns the drill's child that is the first process of a PID namespace.
func hostOfDrill(pid int) int {
	own, _ := os.Readlink("/proc/self/ns/pid")
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, file := range files {
		data, _ := os.ReadFile(file)
		for _, field := range strings.Fields(string(data)) {
			ns, err := os.Readlink("/proc/" + field + "/ns/pid")
			if child := 0; err == nil && ns != own {
				_, _ = fmt.Sscan(field, &child)
				return child
			}
		}
	}
	return 0
}

func (w *drillWatch) path(p string) string { return fmt.Sprintf("/proc/%d/root%s", w.host, p) }

func (w *drillWatch) watch() error {
	c, err := client.New(client.WithHost("unix://" + w.path("/run/docker.sock")))
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		select {
		case <-w.stop:
			return nil
		case <-time.After(10 * time.Millisecond):
		}
		if err := w.checkHost(c); err != nil {
			return err
		}
	}
}

// checkHost checks that the sandbox has no route out, no container and no image. A stopped dockerd or
// a removed sandbox gives no result.
func (w *drillWatch) checkHost(c *client.Client) error {
	if err := w.wantNoWay(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(w.Context()), time.Second)
	defer cancel()
	containers, err := c.ContainerList(ctx, client.ContainerListOptions{All: true})
	if err == nil && len(containers.Items) > 0 {
		return fmt.Errorf("it has containers: %+v", containers.Items)
	}
	images, err2 := c.ImageList(ctx, client.ImageListOptions{All: true})
	if err2 == nil && len(images.Items) > 0 {
		return fmt.Errorf("it has images: %+v", images.Items)
	}
	if err != nil || err2 != nil {
		return nil
	}
	w.looks++
	return w.wantDrained(ctx, c)
}

// wantDrained checks that the drill's swarm, once it has a leader, assigns no task to the sandbox.
func (w *drillWatch) wantDrained(ctx context.Context, c *client.Client) error {
	nodes, err := c.NodeList(ctx, client.NodeListOptions{})
	if err != nil {
		return nil //nolint:nilerr // not yet, or not any more
	}
	for _, n := range nodes.Items {
		if n.ManagerStatus == nil || !n.ManagerStatus.Leader {
			continue
		}
		w.led++
		if n.Spec.Availability != swarm.NodeAvailabilityDrain {
			return fmt.Errorf("its node is %s", n.Spec.Availability)
		}
		tasks, err := c.TaskList(ctx, client.TaskListOptions{Filters: make(client.Filters).Add("node", n.ID)})
		if err == nil && len(tasks.Items) > 0 {
			return fmt.Errorf("its node has tasks: %+v", tasks.Items)
		}
	}
	return nil
}

// wantNoWay dials the real managers from the sandbox's network. Their ports are open, but there must
// be no route to them.
func (w *drillWatch) wantNoWay() error {
	err := lab.InNetwork(fmt.Sprintf("/proc/%d/ns/net", w.host), w.dialPeers)
	if errors.Is(err, os.ErrNotExist) {
		return nil // the sandbox is gone
	}
	return err
}

func (w *drillWatch) dialPeers() error {
	for _, peer := range w.peers {
		for _, network := range []string{"tcp", "udp"} {
			conn, err := net.DialTimeout(network, net.JoinHostPort(peer, "2377"), time.Second)
			if err == nil {
				_ = conn.Close()
				return fmt.Errorf("there is a way to %s over %s", peer, network)
			}
			if !errors.Is(err, syscall.ENETUNREACH) {
				return fmt.Errorf("%s over %s: %w, want that the network is unreachable", peer, network, err)
			}
		}
	}
	return nil
}

func (w *drillWatch) end() {
	w.Helper()
	close(w.stop)
	if err := <-w.done; err != nil {
		w.Errorf("the host of the drill: %v", err)
	}
}

// wantNoDrill: no process and no mount is left, and nothing but the last report in
// the state directory.
func wantNoDrill(f *e2e.Fixture, host int) {
	f.Helper()
	f.WaitFor("the host of the drill is gone", func() bool { return !e2e.Exists(fmt.Sprintf("/proc/%d", host)) })
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	f.Check(err)
	if strings.Contains(string(mounts), "swarmdr-drill") {
		f.Error("its memory is mounted here")
	}
	for _, m := range f.Managers() {
		entries, err := os.ReadDir(filepath.Join(f.Node(m).Dir(), "swarmdr"))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			f.Error(err)
		}
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "recover") {
				f.Errorf("%s of %s: a drill is no recovery of its host", e.Name(), m)
			}
		}
	}
}
