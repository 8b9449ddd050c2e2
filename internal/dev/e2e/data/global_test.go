package data_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestGlobalServiceWithoutItsImage replaces a worker that is down. The service has no data, and no backup has its image.
func TestGlobalServiceWithoutItsImage(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	t.Run("empty host", func(t *testing.T) { replaceWithoutImage(t, false) })
	t.Run("joined by hand", func(t *testing.T) { replaceWithoutImage(t, true) })
}

func replaceWithoutImage(t *testing.T, joinsByHand bool) {
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 1})
	const load = "docker tag " + lab.TaskImage + " probe:1"
	runsOnBoth := func() bool { return slices.Equal(v.RunningOn("probe"), []string{"m1", "w1"}) }
	v.Succeed("m1", load)
	v.Succeed("w1", load)
	v.Succeed("m1", "docker service create --detach --no-resolve-image --mode global --name probe probe:1")
	v.WaitFor("probe runs on both hosts", runsOnBoth)
	settled := time.After(workload.MaxProbation) // until then, swarmdr reads the whole history of the service

	v.Kill("w1")
	v.Lose([]string{"w1"})
	v.Start("w1")
	v.Succeed("w1", "docker ps --all --quiet | xargs -r docker rm --force; docker rmi probe:1")
	v.WaitFor("w1 is down", func() bool { return !v.Ready("m1", "w1") })
	if joinsByHand {
		v.Succeed("m1", "docker swarm join-token worker | grep 'docker swarm join' >join")
		v.Succeed("w1", "sh join")
		v.WaitFor("the new w1 is ready", func() bool { return v.Ready("m1", "w1") })
	}
	<-settled

	flags := []string{"--no-setup", "--worker", "w1=" + v.Node("w1").DockerHost()}
	if plan := v.On("m1", append([]string{"recover", "plan"}, flags...)...); !strings.Contains(plan, "image probe:1 (service probe)") {
		t.Errorf("the plan does not name the missing image:\n%s", plan)
	}
	run := e2e.RecoverRun(v.Plan("m1", flags).Token, flags)
	v.WantProblems("m1", run, "It runs 1 of 2 tasks", "Load or build image probe:1")

	v.Succeed("w1", load)
	v.WaitFor("probe runs on both hosts again", runsOnBoth)
	v.On("m1", run...)
}
