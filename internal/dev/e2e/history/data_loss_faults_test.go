package history_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestDataLossAfterFaults is TestDataLoss after something else went wrong.
func TestDataLossAfterFaults(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for name, trouble := range map[string]func(s *shippers, leader, follower string){
		"leader-killed":   func(s *shippers, leader, _ string) { s.killAgent(leader); s.Kill(leader) },
		"leader-cut-off":  func(s *shippers, leader, _ string) { s.Check(s.Lab.Partition(leader)) },
		"leader-replaced": (*shippers).demoteLeader,
		"agent-killed":    func(s *shippers, leader, _ string) { s.killAgent(leader) },
		"keys-rotated":    (*shippers).rotateKeys,
		"log-compacted":   func(s *shippers, leader, _ string) { s.compactLog(leader) },
		"bucket-away":     (*shippers).loseBucket,
		"shipper-killed":  (*shippers).killAtEveryRequest,
	} {
		t.Run(name, func(t *testing.T) {
			e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, func(t *testing.T, c e2e.SwarmCase) { // keys need autolock
				t.Logf("lost: %v", newShippers(t, c, "1s").runTrial(trouble))
			})
		})
	}
}

// demoteLeader removes the manager that made the only snapshot.
func (s *shippers) demoteLeader(leader, follower string) {
	s.UpdateNode(follower, s.Report(leader).Local.NodeID, func(n *swarm.NodeSpec) { n.Role = swarm.NodeRoleWorker })
	s.WaitFor(leader+" has dropped its log", func() bool { return len(segments(s.Agents.Fixture, leader)) == 0 })
}

func segments(f *e2e.Fixture, node string) []string {
	all, err := filepath.Glob(filepath.Join(f.Node(node).SwarmDir(), "raft/wal-v3-encrypted/*.wal"))
	f.Check(err)
	return all
}

// rotateKeys switches autolock off and on, which changes the unlock key, the key of each
// log and each node key. Then it rotates the unlock key once more.
func (s *shippers) rotateKeys(leader, _ string) {
	c := s.Client(leader)
	defer c.Close()
	for i, locked := range []bool{false, true, true} {
		s.Check(e2e.UpdateSwarm(s.Context(), c, i == 2, func(spec *swarm.Spec) { spec.EncryptionConfig.AutoLockManagers = locked }))
		key, err := c.SwarmGetUnlockKey(s.Context())
		s.Check(err)
		if locked {
			s.Write(s.Lab.UnlockKeyFile(), key.Key)
		}
		s.WaitFor("the latest snapshot has the new key", func() bool {
			var latest struct{ Contents struct{ Autolock bool } }
			s.Decode(s.On(leader, "snapshot", "show", "latest", "-o", "json"), &latest)
			_, _, code := s.Try(leader, "snapshot", "verify", "latest", "-i", s.Identity())
			return latest.Contents.Autolock == locked && code == 0
		})
	}
}

// compactLog writes until dockerd has removed the segment in which the chain began.
func (s *shippers) compactLog(leader string) {
	c, first := s.Client(leader), segments(s.Agents.Fixture, leader)[0]
	defer c.Close()
	s.Check(e2e.UpdateSwarm(s.Context(), c, false, func(spec *swarm.Spec) { spec.Raft.SnapshotInterval = 100 }))
	spec := swarm.ConfigSpec{Annotations: swarm.Annotations{Name: "bulk"}, Data: make([]byte, 400<<10)}
	s.Poll(250*time.Millisecond, "the first segment is removed", func() bool { // slower than uploads may be
		made, err := c.ConfigCreate(s.Context(), client.ConfigCreateOptions{Spec: spec})
		s.Check(err)
		_, err = c.ConfigRemove(s.Context(), made.ID, client.ConfigRemoveOptions{})
		s.Check(err)
		return !slices.Contains(segments(s.Agents.Fixture, leader), first)
	})
}

// loseBucket keeps the bucket unreachable until the log is compacted and a notification is sent, and
// in make soak for three minutes. The chain must continue without a new snapshot.
func (s *shippers) loseBucket(leader, follower string) {
	s.gate.away.Store(true)
	begin := time.Now()
	s.compactLog(leader)
	s.ReportOf(follower, "a late store", func(r health.Report) bool { return strings.Contains(fmt.Sprint(r.Quorum.Findings), "shipping-late") })
	said, _, _ := s.Try(follower, "quorum")
	status := s.ReadStatus(follower).Findings()
	for _, text := range []string{said, status, s.Get(follower, "/")} {
		if !strings.Contains(text, "he oldest unshipped write is") {
			s.Errorf("no age in\n%s", text)
		}
	}
	if tier.Now() == tier.Soak {
		time.Sleep(3*time.Minute - time.Since(begin))
	}
	s.gate.drain()
	s.gate.away.Store(false)
	s.awaitShipped(s.Managers()...)
	if slices.ContainsFunc(s.gate.drain(), func(r gateRequest) bool { return r.method == http.MethodPut && strings.HasSuffix(r.path, ".age") }) {
		s.Error("the spool did not bridge the outage: a snapshot was made")
	}
}

// killAtEveryRequest leaves one shipper, and kills it before and after each kind of request,
// until it lives through a start, a snapshot and two uploads. A request is all that the
// bucket sees of a step.
func (s *shippers) killAtEveryRequest(leader, follower string) {
	for _, name := range s.Managers() {
		s.killAgent(name)
	}
	var steps sync.Map
	kills := 0
	for s.killAtNewStep(leader, &steps) {
		kills++
	}
	s.Logf("the shipper was killed at %d steps", kills)
	s.gate.trap.Store(nil)
	s.StartAgent(s.Managers()...)
	s.awaitShipped(follower)
}

func (s *shippers) killAtNewStep(node string, steps *sync.Map) (found bool) {
	var trapped atomic.Bool
	var uploads atomic.Int32
	s.gate.trap.Store(new(func(r gateRequest, served bool) bool {
		if trapped.Load() {
			return true
		}
		if served && r.putsDelta() {
			uploads.Add(1)
		}
		if _, known := steps.LoadOrStore(fmt.Sprint(r.method, filepath.Ext(r.path), served), true); !known {
			trapped.Store(true)
		}
		return trapped.Load()
	}))
	s.Write(filepath.Join(s.Node(node).Dir(), "swarmdr", "shipping-trust"), "another key") // forces a new snapshot
	r := &e2e.RunningAgent{Cmd: s.Command(node, "ship"), Log: &e2e.LockedText{}, Ended: make(chan error, 1)}
	r.Cmd.Stderr = r.Log
	s.Check(r.Cmd.Start())
	go func() { r.Ended <- r.Cmd.Wait() }()
	s.Running[node] = r
	s.Soon("a new step, or the last", func() bool {
		return trapped.Load() || uploads.Load() >= 2 && strings.Contains(r.Log.String(), "hot snapshot stored")
	})
	s.killAgent(node)
	return trapped.Load()
}

// TestShippersTakeTurns has an interval that outlasts the test. Yet a standby takes over
// at once, and so does a survivor without a quorum.
func TestShippersTakeTurns(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newShippers(t, e2e.SwarmCase{Engine: e2e.InstalledFirst(t)[0]}, "1h")
	leader := s.Leader()
	s.StartAgent(leader)
	s.WaitFor("the chain begins", func() bool { return s.shipping(leader).Index > 0 })
	s.StartAgent(s.Others(leader)...)
	s.Secrets(leader, "waiting", 3)
	for _, name := range s.Others(leader) {
		s.WaitFor(name+" stands by", func() bool { store := s.shipping(name); return store.Index > 0 && !store.Active })
	}
	begin := time.Now()
	s.killAgent(leader)
	s.awaitShipped(s.Others(leader)...)
	t.Logf("a standby had shipped %v after the kill", time.Since(begin))

	survivor := s.Others(leader)[0]
	for name := range s.Running {
		s.killAgent(name)
	}
	s.Secrets(survivor, "last", 1)
	s.AwaitLogs()
	s.Kill(s.Others(survivor)...)
	s.StartAgent(survivor)
	s.WaitFor("the survivor ships what it has", func() bool {
		return strings.Contains(s.On(survivor, "log", "state", "secret", "--snapshot", "latest", "-i", s.Identity()), "last-0")
	})
}

// TestShippingCost counts the requests of three agents to the bucket. It needs an idle machine,
// because a standby takes over from a slow leader.
func TestShippingCost(t *testing.T) {
	tier.Need(t, tier.Matrix)
	s := newShippers(t, e2e.SwarmCase{Engine: e2e.InstalledFirst(t)[0]}, "1s")
	leader := s.Leader()
	s.StartAgent(s.Managers()...)
	s.awaitShipped(s.Managers()...)
	time.Sleep(20 * time.Second) // the agents list the snapshots, and the new swarm settles
	s.gate.drain()
	const idleFor = 50 * time.Second // includes the first audit
	time.Sleep(idleFor)
	// withoutAudit removes the leader's reads, after checking that its audits account for them.
	withoutAudit := func(all []gateRequest, took time.Duration) []gateRequest {
		const perAudit = 5 // the first audit also reads the manifest
		rest := slices.DeleteFunc(slices.Clone(all), func(r gateRequest) bool { return r.host == leader && r.method == http.MethodGet })
		reads := len(all) - len(rest)
		t.Logf("%d reads in %v", reads, took)
		if reads > perAudit*(int(took/time.Minute)+1) {
			t.Errorf("%s reads more than its audits need: %v", leader, all)
		}
		return rest
	}
	if idle := withoutAudit(s.gate.drain(), idleFor); len(idle) > 0 {
		t.Errorf("requests of an idle swarm: %v", idle)
	}
	begin := time.Now()
	s.compactLog(leader)
	took := time.Since(begin)
	busy := withoutAudit(s.gate.drain(), took)
	merges := slices.DeleteFunc(slices.Clone(busy), func(r gateRequest) bool { return !strings.Contains(r.path, "/merged/") })
	t.Logf("%d requests in %v, %d of them merges", len(busy), took, len(merges))
	if len(busy) > int(took/time.Second)+1 || len(merges) == 0 || slices.ContainsFunc(busy, func(r gateRequest) bool { return r.host != leader || !r.putsDelta() }) {
		t.Errorf("%s leads; the requests were %v", leader, busy)
	}
}

// TestShipCommand: without an agent, and without a write to the swarm.
func TestShipCommand(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, e2e.SwarmCase{Engine: e2e.InstalledFirst(t)[0], Autolock: true}.Lab(1, 0))
	cmd, log := f.Command("m1", "ship", "-v", "--every", "1h", "-r", f.Recipient, "--store", f.Store()), &e2e.LockedText{}
	cmd.Stdout, cmd.Stderr = log, log
	f.Check(cmd.Start())
	f.WaitFor("the chain begins", func() bool { return strings.Contains(log.String(), "hot snapshot stored") })
	f.Secrets("m1", "late", 1)
	f.Check(cmd.Process.Signal(os.Interrupt))
	f.Check(cmd.Wait())
	f.WantNo(log.String())
	if out := f.On("m1", append([]string{"log", "show"}, f.SnapshotFlags()...)...); !strings.Contains(out, "late-0") || strings.Contains(out, "swarmdr-mark") {
		t.Errorf("the shipped log is\n%s", out)
	}
}
