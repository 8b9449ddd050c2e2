package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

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
	onSwarms(t, labtest.Engines(t), autolockFirst, testPartition)
}

func testPartition(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	f.populate("m1")
	f.check(f.lab.Partition("m1"))
	f.waitFor("m2 and m3 take writes", func() bool {
		_, err := f.secret("m2", fmt.Sprintf("majority-%d", time.Now().UnixNano()))
		return err == nil
	})
	theirs := f.secrets("m2", "theirs", 3)
	f.wantNotFenced()
	p := f.recoverMinority()
	ours := f.secrets("m1", "ours", 2)

	f.check(f.lab.Heal())
	f.wantSplit(theirs, ours, splitFor)
	for _, fence := range p.Fences {
		if !strings.Contains(fence.Return, "they form a second swarm") || !strings.Contains(fence.Return, "may end up in either") || fence.By != "word" {
			t.Errorf("the plan said %+v", fence)
		}
	}
	f.wantInEither("w1")
	t.Run("one of them alone", func(t *testing.T) { f.with(t).testAlone(ours) })
	t.Run("out of it", func(t *testing.T) { f.with(t).testLeave(ours) })
}

// wantNotFenced checks the plans without --fenced, and with a --fenced that the evidence contradicts.
func (f *fixture) wantNotFenced() {
	f.Helper()
	text := f.on("m1", "recover", "plan")
	for _, words := range []string{"NOT FENCED", "No token yet", "--fenced m"} {
		if !strings.Contains(text, words) {
			f.Errorf("no %q in the plan:\n%s", words, text)
		}
	}
	f.wantExit(3, "unreachable managers are not fenced: m3", "m1", "recover", "run", "--confirm", "x", "--fenced", "m2")
	f.wantExit(2, "no manager of that name", "m1", "recover", "plan", "--fenced", "m9")
	reached := []string{"recover", "plan", "--fenced", "m2,m3", "--manager", "m2=" + f.node("m2").DockerHost()}
	f.wantExit(3, "m2 has a leader on the other side of a network partition", "m1", reached...)
}

type fencesJSON struct {
	Token  string
	Fences []struct{ Name, By, Return string }
}

func (f *fixture) recoverMinority() fencesJSON {
	f.Helper()
	var p fencesJSON
	flags := []string{"--fenced", "m2,m3"}
	f.decode(f.on("m1", append([]string{"recover", "plan", "-o", "json"}, flags...)...), &p)
	f.on("m1", append([]string{"recover", "run", "--confirm", p.Token}, flags...)...)
	return p
}

// wantInEither restarts a worker and checks that it connects to one of the swarms.
func (f *fixture) wantInEither(worker string) {
	f.Helper()
	had := func() (managers []string) {
		for _, manager := range []string{"m1", "m2"} {
			if slices.ContainsFunc(f.nodes(manager), func(n swarm.Node) bool {
				return n.Description.Hostname == worker && n.Status.State == swarm.NodeStateReady
			}) {
				managers = append(managers, manager)
			}
		}
		return managers
	}
	f.kill(worker)
	f.waitFor(worker+" is in none", func() bool { return len(had()) == 0 })
	f.start(worker)
	f.waitFor(worker+" is in either", func() bool { return len(had()) > 0 })
	f.Logf("it went to the swarm of %v", had())
}

// wantSplit watches both halves: each keeps its managers and its own writes,
// and takes none of the other's.
func (f *fixture) wantSplit(theirs, ours []string, limit time.Duration) {
	f.Helper()
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(time.Second) {
		f.wantHolds("m1", ours, theirs)
		f.wantHolds("m2", theirs, ours)
		f.wantHolds("m3", theirs, ours)
		if got := f.managersOf("m1"); !slices.Equal(got, []string{"m1"}) {
			f.Fatalf("m1 lists the managers %v", got)
		}
		if got := f.managersOf("m2"); !slices.Equal(got, []string{"m1 unreachable", "m2", "m3"}) {
			f.Fatalf("m2 lists the managers %v", got)
		}
		if f.Failed() {
			return
		}
	}
	if _, err := f.secret("m2", "still-theirs"); err != nil {
		f.Errorf("the majority takes no writes: %v", err)
	}
}

func (f *fixture) wantHolds(node string, have, lack []string) {
	f.Helper()
	ids := f.secretIDs(node)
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

func (f *fixture) secretIDs(node string) []string {
	f.Helper()
	r, err := f.client(node).SecretList(f.Context(), client.SecretListOptions{})
	if err != nil {
		f.Fatalf("%s: %v", node, err)
	}
	var ids []string
	for _, s := range r.Items {
		ids = append(ids, s.ID)
	}
	return ids
}

// managersOf returns the host names of the raft members that a node lists.
func (f *fixture) managersOf(node string) []string {
	f.Helper()
	var names []string
	for _, n := range f.nodes(node) {
		switch {
		case n.ManagerStatus == nil:
		case n.ManagerStatus.Reachability == "reachable":
			names = append(names, n.Description.Hostname)
		default:
			names = append(names, n.Description.Hostname+" "+string(n.ManagerStatus.Reachability))
		}
	}
	slices.Sort(names)
	return names
}

// testAlone: a single old manager finds no leader, and the recovered swarm rejects it.
func (f *fixture) testAlone(ours []string) {
	f.kill("m3")
	f.waitFor("m2 has no leader", func() bool {
		_, err := f.client("m2").SecretList(f.Context(), client.SecretListOptions{})
		return err != nil
	})
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		if _, err := f.client("m2").SecretList(f.Context(), client.SecretListOptions{}); err == nil {
			f.Fatal("m2 has a leader")
		}
	}
	f.wantHolds("m1", ours, nil)
	if got := f.managersOf("m1"); !slices.Equal(got, []string{"m1"}) {
		f.Errorf("m1 lists the managers %v", got)
	}
}

// testLeave ends the split brain as the plan advises: the old managers leave and rejoin.
func (f *fixture) testLeave(ours []string) {
	c := f.client("m2")
	if _, err := c.SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true}); err != nil {
		f.Fatal(err)
	}
	s, err := f.client("m1").SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.check(err)
	_, err = c.SwarmJoin(f.Context(), client.SwarmJoinOptions{
		RemoteAddrs: []string{f.node("m1").Address.String() + ":2377"}, JoinToken: s.Swarm.JoinTokens.Manager,
		AdvertiseAddr: f.node("m2").Address.String(), ListenAddr: "0.0.0.0:2377",
	})
	f.check(err)
	f.waitFor("m2 is a manager of the recovered swarm", func() bool {
		return slices.Equal(f.managersOf("m1"), []string{"m1", "m2"})
	})
	f.wantHolds("m2", ours, nil)
}
