package agents_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const soakTime = 30 * time.Minute

// soakSchedules compresses the schedules of a day into a minute.
const soakSchedules = "  - {name: hot, cron: '@every 20s', jitter: 5s, run: [backup, --mode, hot, --lock-wait, 1m]}\n" +
	"  - {name: cold, cron: '@every 1m', jitter: 5s, once: true, run: [backup, --all, --lock-wait, 30s], timeout: 5m}\n" +
	"  - {name: check, cron: '@every 30s', once: true, run: [store, check]}\n"

// TestSoakAgents runs five managers and their agents for half an hour, while services and secrets
// change and agents and leaders are killed. swarmdr must stop at most one manager at a time, each
// snapshot must be valid, and the lease must be free at the end.
func TestSoakAgents(t *testing.T) {
	tier.Need(t, tier.Soak)
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 5, Workers: 1, Autolock: true})
	f.Populate("m1")
	s := &soak{Agents: f.Agents(), seed: time.Now().UnixNano()}
	t.Logf("seed %d", s.seed)
	s.Configure(soakSchedules)
	s.StartAgent(f.Managers()...)
	ctx, cancel := context.WithTimeout(t.Context(), soakTime)
	defer cancel()
	w := f.Watch()
	var churning sync.WaitGroup
	churning.Go(func() { s.churn(ctx) })
	s.disturb(ctx)
	churning.Wait()
	s.calm()
	// The test kills one manager, and a backup stops another.
	w.End(2, f.Managers()...)
	s.wantGood()
}

type soak struct {
	*e2e.Agents
	seed                int64
	written, kills, led int
	amid                int // leaders killed while another manager was down for its backup
}

// churn keeps writing through elections: a failed write is retried on another manager.
func (s *soak) churn(ctx context.Context) {
	random := rand.New(rand.NewPCG(uint64(s.seed), 1))
	for n := 0; ctx.Err() == nil; n++ {
		c := s.Client(fmt.Sprintf("m%d", 1+random.IntN(5)))
		limited, cancel := context.WithTimeout(ctx, 5*time.Second)
		name := fmt.Sprintf("soak-%d", n)
		made, err := c.SecretCreate(limited, client.SecretCreateOptions{
			Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: name}, Data: []byte(e2e.Canary + name)},
		})
		if err == nil {
			s.written++
			_, err = c.ServiceCreate(limited, client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
				Annotations:  swarm.Annotations{Name: name},
				TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage}},
			}})
		}
		if err == nil {
			_, err = c.ServiceRemove(limited, name, client.ServiceRemoveOptions{})
		}
		if err == nil && random.IntN(2) == 0 {
			_, err = c.SecretRemove(limited, made.ID, client.SecretRemoveOptions{})
		}
		cancel()
		_ = c.Close()
		pause := 200 * time.Millisecond
		if err != nil {
			pause = time.Second // there is no leader, or that manager is down
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// disturb kills an agent or the leader's dockerd, and restarts it.
func (s *soak) disturb(ctx context.Context) {
	random := rand.New(rand.NewPCG(uint64(s.seed), 2))
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(10+random.IntN(20)) * time.Second):
		}
		if random.IntN(3) > 0 {
			name := s.Managers()[random.IntN(5)]
			s.killAgent(name, random.IntN(2) == 0)
			time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond)
			s.StartAgent(name)
			s.kills++
			continue
		}
		s.killLeader(time.Duration(5+random.IntN(55)) * time.Second)
	}
}

// killAgent optionally kills the agent's children too, as systemd does. They may include the holder of
// the lease, or a backup that has stopped dockerd.
func (s *soak) killAgent(name string, children bool) {
	var victims []int
	if children {
		victims = s.Children(name)
	}
	s.EndAgent(name, syscall.SIGKILL)
	for _, pid := range victims {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
	}
}

// killLeader kills the leader, even while another manager is down for its backup. It spares a leader
// that is being backed up, because the guard would restart it. The leader stays down for the given
// time, while backups continue.
func (s *soak) killLeader(dead time.Duration) {
	var leader string
	s.WaitFor("one leads, and is not stopped for a backup", func() bool {
		leader = s.leading(s.Verdict("m1"))
		return leader != "" && !s.backedUp(leader)
	})
	if s.anyDown() {
		s.amid++
	}
	s.Kill(leader)
	s.led++
	time.Sleep(dead)
	s.Start(leader)
	s.Unlock(leader)
	s.WaitFor(leader+" is back", func() bool { return s.Verdict(leader).Leader != "" })
}

func (s *soak) leading(d quorum.Verdict) string {
	for _, v := range d.View.Voters {
		if v.Leader {
			return v.Hostname
		}
	}
	return ""
}

func (s *soak) anyDown() bool {
	return slices.ContainsFunc(s.Managers(), s.backedUp)
}

// backedUp reports whether a manager is stopped for a backup, or about to be.
func (s *soak) backedUp(name string) bool {
	_, err := os.Stat(s.Record(name))
	return err == nil
}

// calm waits until all operations have finished. The lease of a killed holder expires within five
// minutes.
func (s *soak) calm() {
	s.Configure("  - {name: later, cron: '@yearly', run: [store, check]}\n")
	for _, name := range s.Managers() {
		s.Check(s.Running[name].Cmd.Process.Signal(syscall.SIGHUP))
	}
	s.WaitFor("no engine is down for its backup", func() bool { return !s.anyDown() })
	s.WantAllUp()
	s.On("m1", "backup", "--all", "--lock-wait", "6m")
	if h := s.Held("m1"); !h.Free() {
		s.Errorf("the lease is %s", h)
	}
	for _, name := range s.Managers() {
		s.ReportOf(name, "a quorum of all", func(r health.Report) bool { return r.Quorum.Reachable == 5 && r.Lease == nil })
	}
}

func (s *soak) wantGood() {
	s.On("w1", "snapshot", "verify", "--all", "--store", s.Store(), "-i", s.Identity(), "--unlock-key-file", s.Lab.UnlockKeyFile())
	var all []e2e.Manifest
	s.Decode(s.On("w1", "snapshot", "list", "--long", "-o", "json", "--store", s.Store()), &all)
	cold := 0
	for _, m := range all {
		if m.Mode == "cold" {
			cold++
		}
	}
	s.Logf("%d secrets written, %d agents and %d leaders killed, %d of these amid a cold backup, %d snapshots, %d of them cold", s.written, s.kills, s.led, s.amid, len(all), cold)
	if cold == 0 || len(all) == cold || s.kills == 0 {
		s.Error("it was no soak")
	}
}
