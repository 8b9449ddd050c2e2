package recovery_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// In a rewind, m2 leaves the swarm while its containers keep running. The rewind also removes one of their networks.
func TestRejoinConnectsContainersAgain(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2})
	const create = "docker network create -d overlay --attachable "
	f.Succeed("m1", create+"--subnet 10.77.0.0/24 fixed && "+create+"automatic")
	f.Succeed("m1", "docker service create -d --no-resolve-image --name app --constraint node.hostname==m1 --network fixed --network automatic "+lab.TaskImage)
	const run = "docker run -d --stop-signal KILL "
	f.Succeed("m2", run+"--name proxy --restart always --network fixed --ip 10.77.0.200 --network-alias edge "+lab.TaskImage)
	f.Succeed("m2", run+"--name once --network automatic "+lab.TaskImage)
	f.AwaitLogs()
	flags := append(f.ManagerFlags([]string{"m2"}), "--rewind-to", fmt.Sprint(f.Index(nil)))
	f.Succeed("m1", create+"--subnet 10.78.0.0/24 later")
	f.Succeed("m2", "docker network connect --alias gate later proxy")
	networksOf := func(name string) string {
		return f.Succeed("m2", "docker inspect -f '{{range $n, $e := .NetworkSettings.Networks}}{{$n}} {{.IPAddress}} {{.Aliases}} {{json .IPAMConfig}}; {{end}}' "+name)
	}
	wantNetworks := func(name, pattern string) {
		t.Helper()
		if got := networksOf(name); !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("%s has the networks %s, want %s", name, got, pattern)
		}
	}

	rewind := e2e.RecoverRun(f.Plan("m1", flags).Token, flags)
	f.WantProblems("m1", rewind, "Container proxy", "--alias gate")
	wantNetworks("proxy", `fixed 10.77.0.200 [^;]*edge`)
	wantNetworks("once", `automatic 10\.`)

	f.Succeed("m1", create+"--subnet 10.78.0.0/24 later")
	f.On("m1", rewind...)
	wantNetworks("proxy", `later 10.78.0[^;]*gate`)

	f.Succeed("m2", "docker stop once")
	if got := networksOf("once"); strings.Contains(got, "10.") {
		t.Errorf("an assigned address has become a fixed one: %s", got)
	}
}
