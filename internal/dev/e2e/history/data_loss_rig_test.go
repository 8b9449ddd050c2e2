package history_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// shippers are three managers whose agents ship to a real S3 server.
type shippers struct {
	*e2e.Agents
	gate   *bucketGate
	writes atomic.Int64 // numbers the secrets

	mu   sync.Mutex
	acks []timedAck // in the order of the log
}

// timedAck is a secret that the swarm acknowledged.
type timedAck struct {
	id string
	at time.Time
}

func newShippers(t *testing.T, c e2e.SwarmCase, every string) *shippers {
	t.Helper()
	s := &shippers{Agents: e2e.NewFixture(t, c.Lab(3, 0)).Agents()}
	server := s3test.VersityGW(t)
	to, err := url.Parse(server.Endpoint)
	s.Check(err)
	s.gate = &bucketGate{proxy: httputil.NewSingleHostReverseProxy(to)}
	s.gate.proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	settings := fmt.Sprintf("recipients: [%s]\nshipping: {every: %s}\nstores:\n- {url: 's3://%s/swarm', endpoint: 'http://%s', credentials_file: %s}\n",
		s.Recipient, every, server.Bucket(t), e2e.GateAddr, server.CredentialsFile)
	for _, name := range s.Managers() {
		l, err := e2e.ListenIn(s.Node(name).NetNS(), e2e.GateAddr)
		s.Check(err)
		front := &http.Server{Handler: s.gate.handler(name)}
		go front.Serve(l)
		t.Cleanup(func() { front.Close() })
		s.Write(s.Node(name).ConfigFile(), s.Base[name]+settings)
	}
	return s
}

// bucketGate is a proxy for the S3 server that records requests and can drop them.
type bucketGate struct {
	proxy *httputil.ReverseProxy
	away  atomic.Bool
	// trap is called before and after the server handles a request. Returning true drops the request.
	trap atomic.Pointer[func(r gateRequest, served bool) bool]

	mu   sync.Mutex
	seen []gateRequest
}

type gateRequest struct{ host, method, path string }

func (r gateRequest) putsDelta() bool {
	return r.method == http.MethodPut && strings.HasSuffix(r.path, ".delta")
}

func (g *bucketGate) handler(host string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := gateRequest{host, r.Method, r.URL.Path}
		g.mu.Lock()
		g.seen = append(g.seen, request)
		g.mu.Unlock()
		trap := g.trap.Load()
		if g.away.Load() || trap != nil && (*trap)(request, false) {
			panic(http.ErrAbortHandler)
		}
		g.proxy.ServeHTTP(w, r)
		if trap != nil && (*trap)(request, true) {
			panic(http.ErrAbortHandler)
		}
	})
}

// drain returns the requests since the last call.
func (g *bucketGate) drain() (seen []gateRequest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	seen, g.seen = g.seen, nil
	return seen
}

// startWriter creates up to 20 secrets a second through a manager, one after the other.
func (s *shippers) startWriter(node string) (stop func()) {
	c := s.Client(node)
	ctx, cancel := context.WithCancel(s.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		defer c.Close()
		for await.Sleep(ctx, 50*time.Millisecond) == nil {
			name := fmt.Sprint("write-", s.writes.Add(1))
			r, err := c.SecretCreate(ctx, client.SecretCreateOptions{Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: name}, Data: []byte(e2e.Canary)}})
			if err == nil {
				s.mu.Lock()
				s.acks = append(s.acks, timedAck{r.ID, time.Now()})
				s.mu.Unlock()
			}
		}
	})
	return func() { cancel(); writer.Wait() }
}

func (s *shippers) acknowledged() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.acks)
}

func (s *shippers) awaitWrites(n int) {
	s.Helper()
	want := s.acknowledged() + n
	s.Poll(20*time.Millisecond, "writes are acknowledged", func() bool { return s.acknowledged() >= want })
}

// shipping returns the bucket's current status from a manager's agent.
func (s *shippers) shipping(node string) health.ShippingStore {
	var answer struct {
		Shipping struct {
			Stores []struct {
				health.ShippingStore
				Position struct{ Last struct{ Index uint64 } }
			}
		}
	}
	s.Decode(s.Get(node, "/v1/shipping"), &answer)
	for _, store := range answer.Shipping.Stores {
		store.Index = store.Position.Last.Index
		return store.ShippingStore
	}
	return health.ShippingStore{}
}

// awaitShipped waits until these agents report that all writes acknowledged so far are in the bucket.
// It returns the number of those writes.
func (s *shippers) awaitShipped(nodes ...string) int {
	s.Helper()
	acked, newest := s.acknowledged(), raftlog.End{}
	for _, name := range s.Managers() {
		s.Soon("the log of "+name+" is read", func() bool {
			end, err := raftlog.ReadEnd(os.DirFS(s.Node(name).SwarmDir()), raftlog.End{})
			if end.Term > newest.Term || end.Term == newest.Term && end.Index > newest.Index {
				newest = end
			}
			return err == nil || len(segments(s.Agents.Fixture, name)) == 0
		})
	}
	for _, name := range nodes {
		s.Poll(100*time.Millisecond, name+" says that the log is shipped", func() bool { return s.shipping(name).Index >= newest.Index })
	}
	return acked
}

// destroyAll kills each agent and dockerd, and removes their data. It returns its start time, after which
// nothing reaches the bucket.
func (s *shippers) destroyAll() time.Time {
	s.Helper()
	s.gate.away.Store(true)
	begin := time.Now()
	s.Kill(s.Managers()...)
	for name := range s.Running {
		s.killAgent(name)
	}
	s.Lose(s.Managers())
	for _, name := range s.Managers() {
		s.Check(os.RemoveAll(filepath.Join(s.Node(name).Dir(), "swarmdr")))
	}
	s.Check(s.Lab.Heal())
	s.gate.away.Store(false)
	return begin
}

// killAgent kills an agent with its children.
func (s *shippers) killAgent(name string) {
	s.Helper()
	s.Check(s.Running[name].Cmd.Process.Signal(syscall.SIGSTOP))
	for _, pid := range s.Children(name) {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	s.Transcript.Logf("killed: the agent of %s, which said\n%s", name, s.LogOf(name))
	s.EndAgent(name, syscall.SIGKILL)
}

// recoverFromBucket rebuilds three managers on the empty hosts, and returns the first.
func (s *shippers) recoverFromBucket() string {
	s.Helper()
	s.Start(s.Managers()...)
	var latest struct{ Hostname string }
	s.Decode(s.On("m1", "snapshot", "show", "latest", "-o", "json"), &latest)
	here, flags := latest.Hostname, []string{"--snapshot", "latest", "--identity", s.Identity()}
	for _, name := range s.Others(here) {
		flags = append(flags, "--manager", name+"="+s.Node(name).DockerHost())
	}
	var plan e2e.PlanJSON
	s.Decode(s.On(here, append([]string{"recover", "plan", "-o", "json"}, flags...)...), &plan)
	defer s.RevivePanicked()()
	s.On(here, append([]string{"recover", "run", "--confirm", plan.Token}, flags...)...)
	return here
}

// measureLoss returns how long before the failure the oldest missing write was acknowledged. The given
// number of initial writes must exist, and no write may follow a missing one.
func (s *shippers) measureLoss(node string, failure time.Time, first int) time.Duration {
	s.Helper()
	c := s.Client(node)
	defer c.Close()
	list, err := c.SecretList(s.Context(), client.SecretListOptions{})
	s.Check(err)
	back := map[string]bool{}
	for _, secret := range list.Items {
		back[secret.ID] = true
	}
	kept := slices.IndexFunc(s.acks, func(a timedAck) bool { return !back[a.id] })
	if kept < 0 {
		return 0
	}
	lost := s.acks[kept:]
	if kept < first {
		s.Fatalf("%d writes came back, but the agents had said that %d were shipped", kept, first)
	}
	if slices.ContainsFunc(lost, func(a timedAck) bool { return back[a.id] }) {
		s.Fatalf("write %d is missing, and later ones are there", kept)
	}
	s.acks = s.acks[:kept]
	return max(failure.Sub(lost[0].at), 0)
}
