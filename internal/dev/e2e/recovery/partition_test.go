package recovery_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// splitFor is how long the two halves are watched after the partition heals. It exceeds an election
// and all of dockerd's retry intervals (the agents' backoff is capped at 8 s).
const splitFor = 30 * time.Second

// TestPartition recovers a minority after the operator has wrongly confirmed a partitioned majority as
// fenced. An unreachable majority is indistinguishable from a dead one, so the plan must predict
// exactly what happens when it returns.
func TestPartition(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, testPartition)
}

func testPartition(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	f.Populate("m1")
	f.Check(f.Lab.Partition("m1"))
	f.WaitFor("m2 and m3 take writes", func() bool {
		_, err := f.Secret("m2", fmt.Sprintf("majority-%d", time.Now().UnixNano()))
		return err == nil
	})
	theirs := f.Secrets("m2", "theirs", 3)
	wantNotFenced(f)
	p := f.RecoverMinority()
	ours := f.Secrets("m1", "ours", 2)

	f.Check(f.Lab.Heal())
	wantSplit(f, theirs, ours, splitFor)
	for _, fence := range p.Fences {
		if !strings.Contains(fence.Return, "they form a second swarm") || !strings.Contains(fence.Return, "may end up in either") || fence.By != "word" {
			t.Errorf("the plan said %+v", fence)
		}
	}
	wantInEither(f, "w1")
	t.Run("one of them alone", func(t *testing.T) { testAlone(f.With(t), ours) })
	t.Run("out of it", func(t *testing.T) { testLeave(f.With(t), ours) })
}

// wantNotFenced checks the plans without --fenced, and with a --fenced that the evidence contradicts.
func wantNotFenced(f *e2e.Fixture) {
	f.Helper()
	text := f.On("m1", "recover", "plan")
	for _, words := range []string{"may still be running", "cannot run yet", "--fenced m"} {
		if !strings.Contains(text, words) {
			f.Errorf("no %q in the plan:\n%s", words, text)
		}
	}
	f.WantExit(3, "unreachable managers are not fenced: m3", "m1", "recover", "run", "--confirm", "x", "--fenced", "m2")
	f.WantExit(2, "no manager of that name", "m1", "recover", "plan", "--fenced", "m9")
	reached := []string{"recover", "plan", "--fenced", "m2,m3", "--manager", "m2=" + f.Node("m2").DockerHost()}
	f.WantExit(3, "m2 has a leader on the other side of a network partition", "m1", reached...)
}

// wantInEither restarts a worker and checks that it connects to one of the swarms.
func wantInEither(f *e2e.Fixture, worker string) {
	f.Helper()
	had := func() (managers []string) {
		for _, manager := range []string{"m1", "m2"} {
			if slices.ContainsFunc(f.Nodes(manager), func(n swarm.Node) bool {
				return n.Description.Hostname == worker && n.Status.State == swarm.NodeStateReady
			}) {
				managers = append(managers, manager)
			}
		}
		return managers
	}
	f.Kill(worker)
	f.WaitFor(worker+" is in none", func() bool { return len(had()) == 0 })
	f.Start(worker)
	f.WaitFor(worker+" is in either", func() bool { return len(had()) > 0 })
	f.Logf("it went to the swarm of %v", had())
}

// wantSplit watches both halves: each keeps its managers and its own writes,
// and takes none of the other's.
func wantSplit(f *e2e.Fixture, theirs, ours []string, limit time.Duration) {
	f.Helper()
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(time.Second) {
		wantHolds(f, "m1", ours, theirs)
		wantHolds(f, "m2", theirs, ours)
		wantHolds(f, "m3", theirs, ours)
		if got := f.ManagersOf("m1"); !slices.Equal(got, []string{"m1"}) {
			f.Fatalf("m1 lists the managers %v", got)
		}
		if got := f.ManagersOf("m2"); !slices.Equal(got, []string{"m1 unreachable", "m2", "m3"}) {
			f.Fatalf("m2 lists the managers %v", got)
		}
		if f.Failed() {
			return
		}
	}
	if _, err := f.Secret("m2", "still-theirs"); err != nil {
		f.Errorf("the majority takes no writes: %v", err)
	}
}

func wantHolds(f *e2e.Fixture, node string, have, lack []string) {
	f.Helper()
	ids := f.SecretIDs(node)
	for _, id := range have {
		if !slices.Contains(ids, id) {
			f.Errorf("%s lost the secret %s", node, id)
		}
	}
	for _, id := range lack {
		if slices.Contains(ids, id) {
			f.Errorf("%s has the other half's secret %s", node, id)
		}
	}
}

// testAlone: a single old manager finds no leader, and the recovered swarm rejects it.
func testAlone(f *e2e.Fixture, ours []string) {
	f.Kill("m3")
	f.WaitFor("m2 has no leader", func() bool {
		_, err := f.Client("m2").SecretList(f.Context(), client.SecretListOptions{})
		return err != nil
	})
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		if _, err := f.Client("m2").SecretList(f.Context(), client.SecretListOptions{}); err == nil {
			f.Fatal("m2 has a leader")
		}
	}
	wantHolds(f, "m1", ours, nil)
	if got := f.ManagersOf("m1"); !slices.Equal(got, []string{"m1"}) {
		f.Errorf("m1 lists the managers %v", got)
	}
}

// testLeave ends the split brain as the plan advises: the old managers leave and rejoin.
func testLeave(f *e2e.Fixture, ours []string) {
	c := f.Client("m2")
	if _, err := c.SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true}); err != nil {
		f.Fatal(err)
	}
	s, err := f.Client("m1").SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.Check(err)
	_, err = c.SwarmJoin(f.Context(), client.SwarmJoinOptions{
		RemoteAddrs: []string{f.Node("m1").Address.String() + ":2377"}, JoinToken: s.Swarm.JoinTokens.Manager,
		AdvertiseAddr: f.Node("m2").Address.String(), ListenAddr: "0.0.0.0:2377",
	})
	f.Check(err)
	f.WaitFor("m2 is a manager of the recovered swarm", func() bool {
		return slices.Equal(f.ManagersOf("m1"), []string{"m1", "m2"})
	})
	wantHolds(f, "m2", ours, nil)
}
