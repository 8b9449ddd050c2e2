package e2e

import (
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookNewAddresses(t *testing.T) {
	r := newRunbook(t, "new-addresses", "m1", lab.Options{Managers: 3, Workers: 1})
	r.populate("m1")
	acked := r.secrets("m1", "acked", 2)
	r.waitFor("w1 runs a task", func() bool { return r.tasks("w1") == 1 })
	container := r.container("w1")
	r.kill("m1", "m2", "m3")
	for i, name := range []string{"m1", "m2", "m3"} {
		r.move(name, fmt.Sprintf("10.99.0.%d", 201+i))
	}
	r.start("m1", "m2", "m3")
	r.words["ADDRESS"] = "10.99.0.201"
	r.words["NEWADDRESSES"] = "--manager-addr m2=10.99.0.202 --manager-addr m3=10.99.0.203"
	r.words["LOST"], r.words["MANAGERS"] = "m2,m3", r.flags("m2", "m3")
	r.symptom("m1", "docker node ls")
	r.at("Be sure", "swarmdr quorum").code = 2
	r.at("Be sure", "ip").said = []string{"10.99.0.201/24"}
	r.at("What to do", "swarmdr recover run").code = 8
	r.at("See that it worked", "docker node inspect").said = []string{"10.99.0.201:2377"}
	r.follow()
	r.wantManagers("m1")
	r.wantSecrets("m2", acked)
	r.wantReady("m1", "w1")
	if got := r.container("w1"); got != container {
		t.Errorf("the container on w1 was %s and is %s", container, got)
	}
}
