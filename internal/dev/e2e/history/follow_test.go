package history_test

import (
	"bufio"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestFollow follows the logs of live managers, including a raft follower, while the swarm changes.
func TestFollow(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewSharedFixture(t, e2e.SwarmCase{Autolock: true})
	leader := f.Leader()
	other := f.Others(leader)[0]
	shown := []*showing{follow(f, leader), follow(f, other)}
	say := func(words string) {
		t.Helper()
		for _, s := range shown {
			s.shows(words)
		}
	}
	f.Secrets(leader, "followed", 3)
	say("secret followed-2: created")
	c, ctx := f.Client(leader), t.Context()
	web, err := c.ServiceCreate(ctx, client.ServiceCreateOptions{Spec: webSpec(1)})
	f.Check(err)
	say("service web: created (" + lab.TaskImage + ", 1 replica)")
	scale(f, leader, web.ID, 2)
	say("service web: replicas 1 -> 2")
	drain(f, leader, other)
	say("availability active -> drain")
	for _, s := range shown {
		s.interrupt()
		s.wantNo(e2e.Canary)
	}
}

func webSpec(replicas uint64) swarm.ServiceSpec {
	return swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: "web"},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage, Env: []string{"PASSWORD=" + e2e.Canary}}},
		Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: &replicas}},
	}
}

// scale retries if the orchestrator has just changed the service.
func scale(f *e2e.Fixture, node, service string, replicas uint64) {
	f.Helper()
	f.WaitFor(fmt.Sprintf("%d replicas", replicas), func() bool {
		now, err := f.Client(node).ServiceInspect(f.Context(), service, client.ServiceInspectOptions{})
		f.Check(err)
		_, err = f.Client(node).ServiceUpdate(f.Context(), service, client.ServiceUpdateOptions{Version: now.Service.Version, Spec: webSpec(replicas)})
		return err == nil
	})
}

func drain(f *e2e.Fixture, node, name string) {
	f.Helper()
	f.WaitFor(name+" is drained", func() bool {
		now, err := f.Client(node).NodeInspect(f.Context(), name, client.NodeInspectOptions{})
		f.Check(err)
		spec := now.Node.Spec
		spec.Availability = swarm.NodeAvailabilityDrain
		_, err = f.Client(node).NodeUpdate(f.Context(), name, client.NodeUpdateOptions{Version: now.Node.Version, Spec: spec})
		return err == nil
	})
}

// showing is a running `log show --follow`.
type showing struct {
	*e2e.Fixture
	node string
	cmd  *lab.Cmd
	read sync.WaitGroup

	mu  sync.Mutex
	all strings.Builder // of both streams
}

// follow returns once the command is waiting for new entries.
func follow(f *e2e.Fixture, node string) *showing {
	f.Helper()
	s := &showing{Fixture: f, node: node}
	s.cmd = f.Command(node, "log", "show", "--follow", "--unlock-key-file", f.Lab.UnlockKeyFile())
	out, err := s.cmd.StdoutPipe()
	f.Check(err)
	errs, err := s.cmd.StderrPipe()
	f.Check(err)
	f.Check(s.cmd.Start())
	for _, lines := range []*bufio.Scanner{bufio.NewScanner(out), bufio.NewScanner(errs)} {
		s.read.Go(func() {
			for lines.Scan() {
				s.add(lines.Text())
			}
		})
	}
	s.shows("following from entry")
	return s
}

func (s *showing) add(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all.WriteString(line + "\n")
}

func (s *showing) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all.String()
}

// shows waits for a text, and logs the delay, which is about 0.1 s.
func (s *showing) shows(words string) {
	s.Helper()
	begin := time.Now()
	s.Soon(s.node+" shows "+words, func() bool { return strings.Contains(s.text(), words) })
	s.Logf("%s: %q after %v", s.node, words, time.Since(begin).Round(time.Millisecond))
}

// interrupt sends Ctrl-C, on which the command must exit at once.
func (s *showing) interrupt() {
	s.Helper()
	s.Check(s.cmd.Process.Signal(syscall.SIGINT))
	s.read.Wait()
	err := s.cmd.Wait()
	if code := s.cmd.ProcessState.ExitCode(); code != 130 || !strings.Contains(s.text(), "swarmdr: interrupted") {
		s.Errorf("%s: exit %d, %v, want 130:\n%s", s.node, code, err, s.text())
	}
}

func (s *showing) wantNo(secret string) {
	s.Helper()
	if strings.Contains(s.text(), secret) {
		s.Errorf("%s shows %s", s.node, secret)
	}
}
