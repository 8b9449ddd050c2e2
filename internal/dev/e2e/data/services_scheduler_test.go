package data_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestModelAgreesWithTheScheduler creates random services, and changes one node after another.
// Each time, the model must have named exactly the services that the real scheduler leaves
// pending, and exactly those with a volume that it moves.
func TestModelAgreesWithTheScheduler(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) { // autolock does not affect scheduling
		f := e2e.NewFixture(t, c.Lab(1, 2))
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		r := rand.New(rand.NewPCG(seed, 0))
		api, err := engine.Connect(f.Node("m1").DockerHost(), engine.Options{})
		f.Check(err)
		defer api.Close()
		hasVolume := createRandomServices(f, r)
		homes, stranded, separated := map[slotOf]string{}, 0, 0
		for _, step := range []struct {
			node, flags string
			change      func(id string) workload.Change
		}{
			{"w1", "--label-rm disk", func(id string) workload.Change { return workload.SetLabels(id, nil) }},
			{"w2", "--availability drain", func(id string) workload.Change { return workload.SetAvailability(id, workload.Drain) }},
			{"w2", "--availability active", func(id string) workload.Change { return workload.SetAvailability(id, workload.Active) }},
			{"m1", "--availability drain", func(id string) workload.Change { return workload.SetAvailability(id, workload.Drain) }},
			{"w1", "--role manager", func(id string) workload.Change { return workload.SetRole(id, true) }},
			{"w2", "--availability drain", func(id string) workload.Change { return workload.SetAvailability(id, workload.Drain) }},
		} {
			before := settledTasks(f)
			for name := range hasVolume {
				for _, task := range before[name] {
					if task.NodeID != "" {
						homes[slotOf{name, task.Slot}] = task.NodeID
					}
				}
			}
			state, err := api.Workloads(f.Context())
			f.Check(err)
			impact := workload.New(state).If(step.change(f.NodeID(step.node)))
			f.Succeed("m1", "docker node update "+step.flags+" "+f.NodeID(step.node))
			// On a busy machine, the swarm may look settled before it has reacted.
			diff := "not compared"
			for try := 0; diff != "" && try < 5; try++ {
				diff = gocmp.Diff(observeImpact(before, settledTasks(f), homes, impact), [2][]string{serviceNames(impact.Stranded), serviceNames(impact.Separated)})
			}
			if diff != "" {
				t.Fatalf("%s %s: stranded and separated (-scheduler +model):\n%s", step.node, step.flags, diff)
			}
			stranded, separated = stranded+len(impact.Stranded), separated+len(impact.Separated)
		}
		t.Logf("%d stranded, %d separated", stranded, separated)
		if stranded == 0 || separated == 0 {
			t.Error("the services do not cover both outcomes")
		}
	})
}

// createRandomServices returns the names of those with a volume. Services do not compete for
// ports or resources, because then the order of scheduling would decide which one waits.
func createRandomServices(f *e2e.Fixture, r *rand.Rand) (hasVolume map[string]bool) {
	f.Succeed("m1", "docker node update --label-add disk=ssd w1 && docker node update --label-add disk=ssd m1")
	constraints := []string{
		"", "node.role==worker", "node.role==manager", "node.labels.disk==ssd", "node.labels.disk!=ssd", "node.hostname!=w1",
		"node.hostname==w2", "node.id==" + f.NodeID("w1"), "node.platform.os==linux",
	}
	hasVolume = map[string]bool{}
	for i := range 12 {
		name := fmt.Sprintf("s%02d", i)
		flags := fmt.Sprintf("--restart-delay 0s --name %s --replicas %d", name, cmp.Or(map[int]int{0: 3}[i], 1+r.IntN(2)))
		// The first two make sure that some task is separated, and some stranded.
		constraint := map[int]string{0: "", 1: "node.hostname==w2"}[i]
		if i > 1 {
			constraint = constraints[r.IntN(len(constraints))]
			flags += []string{"", "", " --replicas-max-per-node 1", fmt.Sprintf(" --publish mode=host,target=80,published=%d", 8000+i)}[r.IntN(4)]
		}
		if constraint != "" {
			flags += " --constraint '" + constraint + "'"
		}
		if i == 0 || r.IntN(2) == 0 {
			hasVolume[name] = true
			flags += " --mount 'type=volume,src=" + name + "-{{.Task.Slot}},dst=/data'"
		}
		f.Succeed("m1", "docker service create --detach --no-resolve-image "+flags+" "+lab.TaskImage)
	}
	return hasVolume
}

func serviceNames(all []workload.Affected) (names []string) {
	for _, a := range all {
		names = append(names, a.Service)
	}
	return names
}

type slotOf struct {
	service string
	slot    int
}

// observeImpact returns the services with a task that is pending now, and those with a task
// that left its home, the node where it last ran with a volume.
//
// If two tasks of a service were pending, the scheduler may choose either for a node that has
// become free. Whether that task returns home is chance, so there the model's answer counts.
func observeImpact(before, after map[string][]swarm.Task, homes map[slotOf]string, predicted workload.Impact) (observed [2][]string) {
	for _, name := range slices.Sorted(maps.Keys(after)) {
		pending := slices.DeleteFunc(slices.Clone(before[name]), func(t swarm.Task) bool { return t.NodeID != "" })
		stranded, separated := false, len(pending) > 1 && slices.Contains(serviceNames(predicted.Separated), name)
		for _, t := range after[name] {
			wasPending := slices.ContainsFunc(pending, func(p swarm.Task) bool { return p.Slot == t.Slot })
			home := homes[slotOf{name, t.Slot}]
			stranded = stranded || t.NodeID == "" && !wasPending
			separated = separated || t.NodeID != "" && home != "" && home != t.NodeID
		}
		if stranded {
			observed[0] = append(observed[0], name)
		}
		if separated {
			observed[1] = append(observed[1], name)
		}
	}
	return observed
}
