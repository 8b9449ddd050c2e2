package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookManagerBroken(t *testing.T) {
	r := newRunbook(t, "manager-broken", "", lab.Options{Managers: 3})
	r.here = r.leader()
	others := r.others(r.here)
	broken, steward := others[0], others[1]
	r.populate(r.here)
	acked := r.secrets(r.here, "acked", 3)
	r.corruptWAL(broken, r.here)
	r.words["MANAGER"], r.words["SERVING"] = broken, r.flags(steward)
	r.symptom(r.here, "docker node ls")
	r.wantPrinted(r.here, []string{"runbook", "manager-broken"}, "the current ones from the API", "# on "+broken+"\n",
		"--manager "+steward+"=ssh://root@"+r.node(steward).Address.String())
	r.symptom(broken, "docker info")
	r.symptom(broken, "docker node ls")
	r.at("Confirm the problem", "swarmdr quorum").code = 1
	r.at("Confirm the problem", "swarmdr log verify").code = 5
	r.follow()
	r.wantManagers(r.here)
	r.wantSecrets(broken, acked)
	r.wantAside(broken)
	if n := len(r.nodes(r.here)); n != 3 {
		t.Errorf("%d node objects", n)
	}
}
