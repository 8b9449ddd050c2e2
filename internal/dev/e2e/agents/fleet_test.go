package agents_test

import (
	"crypto/x509"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// fleetRig is a swarm with agents on some managers.
type fleetRig struct {
	*e2e.Fixture
	agent string // the executable
	key   string // file of the unlock key, or empty
	logs  map[string]*e2e.LockedText
}

func (s fleetRig) with(t *testing.T) fleetRig {
	s.Fixture = s.Fixture.With(t)
	return s
}

// TestFleet checks that agents authenticate with the certificates that dockerd issued. It has three
// managers and a worker, and each subtest builds on the previous one.
func TestFleet(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, testFleet)
}

func testFleet(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	s := fleetRig{Fixture: f, agent: filepath.Join(f.Dir, "fleetagent"), logs: map[string]*e2e.LockedText{}}
	build := exec.Command("go", "build", "-o", s.agent, "../testdata/fleetagent")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	f.MustRun(build)
	if c.Autolock {
		s.key = f.Lab.UnlockKeyFile()
	}
	for _, name := range []string{"m1", "m2"} {
		s.serve(name)
	}
	for _, part := range []struct {
		name string
		test func(fleetRig)
	}{
		{"managers ask", fleetRig.testAsk},
		{"a worker is refused", fleetRig.testWorker},
		{"the CA is rotated", fleetRig.testRotation},
		{"a manager is demoted", fleetRig.testDemoted},
		{"quorum lost", fleetRig.testQuorumLost},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.test(s.with(t)) }) {
			break
		}
	}
	for name, log := range s.logs {
		if t.Failed() {
			t.Logf("agent of %s:\n%s", name, log)
		}
		if c.Autolock && strings.Contains(log.String(), strings.TrimPrefix(f.UnlockKey(), "SWMKEY-1-")) {
			t.Errorf("the agent of %s logs the unlock key", name)
		}
	}
}

func (s fleetRig) addr(name string) string {
	return net.JoinHostPort(s.Node(name).Address.String(), rpc.DefaultPort)
}

func (s fleetRig) command(name string, args ...string) *lab.Cmd {
	n := s.Node(name)
	args = append([]string{args[0], n.SwarmDir(), s.keyOf(name)}, args[1:]...)
	return n.Command(s.Context(), s.agent, args...)
}

// keyOf is empty for workers: their keys are never locked.
func (s fleetRig) keyOf(name string) string {
	if s.Node(name).Role == lab.Worker {
		return ""
	}
	return s.key
}

// serve runs an agent until the test ends.
func (s fleetRig) serve(name string) {
	s.Helper()
	cmd := s.command(name, "serve", s.Node(name).DockerHost(), s.addr(name))
	log := &e2e.LockedText{}
	cmd.Stdout, cmd.Stderr = log, log
	s.Check(cmd.Start())
	s.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	s.logs[name] = log
	s.WaitFor("the agent of "+name+" is ready", func() bool { return strings.Contains(log.String(), "ready") })
}

// query has one manager ask another one's agent.
func (s fleetRig) query(from, to string) (string, error) {
	s.Helper()
	out, err := s.command(from, "ask", s.Node(from).DockerHost(), s.nodeID(to), s.addr(to)).CombinedOutput()
	return string(out), err
}

func (s fleetRig) wantAnswer(from, to string) {
	s.Helper()
	out, err := s.query(from, to)
	if err != nil || !strings.Contains(out, `"node_id":"`+s.nodeID(to)+`"`) {
		s.Errorf("%s asks %s: %v\n%s", from, to, err, out)
	}
}

// NodeID reads the ID from the certificate, which needs no quorum.
func (s fleetRig) nodeID(name string) string {
	s.Helper()
	return s.certificate(name).Subject.CommonName
}

func (s fleetRig) certificate(name string) *x509.Certificate {
	s.Helper()
	file, err := os.ReadFile(filepath.Join(s.Node(name).SwarmDir(), "certificates/swarm-node.crt"))
	s.Check(err)
	return s.Parse(file)
}

func (s fleetRig) testAsk() {
	for _, from := range []string{"m1", "m2", "m3"} {
		for _, to := range []string{"m1", "m2"} {
			s.wantAnswer(from, to)
		}
	}
	if out, err := s.query("m1", "m3"); err == nil || !strings.Contains(out, rpc.ErrNoAgent.Error()) {
		s.Errorf("m3 has no agent: %v\n%s", err, out)
	}
}

// raw returns the response to a client that has a node's certificate but does not use package fleet.
func (s fleetRig) raw(from, to string) string {
	out, _ := s.command(from, "raw", s.addr(to)).Output()
	return string(out)
}

func (s fleetRig) testWorker() {
	if out := s.raw("w1", "m1"); out != "" {
		s.Errorf("a worker is answered\n%s", out)
	}
	s.WaitFor("the log says why", func() bool { return strings.Contains(s.logs["m1"].String(), "swarm-worker") })
	if out := s.raw("m3", "m1"); !strings.HasPrefix(out, "HTTP/1.1 200 OK") {
		s.Errorf("a manager is answered\n%s", out)
	}
}

// testRotation: the managers reach each other throughout the rotation.
func (s fleetRig) testRotation() {
	before := s.certificate("m1")
	done, asked := make(chan bool), 0
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			for _, pair := range [][2]string{{"m1", "m2"}, {"m2", "m1"}, {"m3", "m1"}} {
				if out, err := s.query(pair[0], pair[1]); err != nil {
					s.Errorf("%s asks %s: %v\n%s", pair[0], pair[1], err, out)
				}
				asked++
			}
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	})
	c := s.Client("m1")
	defer c.Close()
	s.RotateCA(c)
	time.Sleep(time.Second) // the last files are written after the API reports completion
	close(done)
	wg.Wait()
	after := s.certificate("m1")
	if string(after.AuthorityKeyId) == string(before.AuthorityKeyId) {
		s.Error("the certificate is of the old CA")
	}
	s.Logf("asked %d times while the CA was rotated", asked)
}

// testDemoted: a demoted manager is rejected, although it keeps its certificate for a while.
func (s fleetRig) testDemoted() {
	id := s.nodeID("m3")
	kept := filepath.Join(s.Dir, "kept")
	s.Check(os.CopyFS(kept, os.DirFS(filepath.Join(s.Node("m3").SwarmDir(), "certificates"))))
	c := s.Client("m1")
	defer c.Close()
	s.WaitFor("m3 is demoted", func() bool {
		now, err := c.NodeInspect(s.Context(), id, client.NodeInspectOptions{})
		s.Check(err)
		now.Node.Spec.Role = swarm.NodeRoleWorker
		_, err = c.NodeUpdate(s.Context(), id, client.NodeUpdateOptions{Version: now.Node.Version, Spec: now.Node.Spec})
		return err == nil
	})
	s.WaitFor("m3 is no manager", func() bool { return len(s.ManagersOf("m1")) == 2 })
	old := filepath.Join(s.Dir, "old")
	s.Check(os.MkdirAll(old, 0o700))
	s.Check(os.Rename(kept, filepath.Join(old, "certificates")))
	s.WaitFor("its old certificate is refused", func() bool {
		out, err := s.Node("m3").Command(s.Context(), s.agent, "raw", old, s.key, s.addr("m1")).CombinedOutput()
		return err != nil && !strings.Contains(string(out), "HTTP")
	})
	s.WaitFor("the log says why", func() bool {
		return strings.Contains(s.logs["m1"].String(), id+" is not a manager now")
	})
}

// testQuorumLost: agents keep working without a quorum, and an agent that starts then finds its peers
// in the log.
func (s fleetRig) testQuorumLost() {
	s.Kill("m2")
	s.wantAnswer("m1", "m2")
	s.Kill("m1")
	s.wantAnswer("m1", "m2")
	s.wantAnswer("m2", "m1")
	s.WaitFor("the agents know each other by the log", func() bool {
		return strings.Contains(s.logs["m1"].String(), "source=log count=2")
	})
}
