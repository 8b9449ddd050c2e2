package manual_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookManagerBroken(t *testing.T) {
	r := newRunbook(t, "manager-broken", "", lab.Options{Managers: 3})
	r.Here = r.Leader()
	others := r.Others(r.Here)
	broken, steward := others[0], others[1]
	r.Populate(r.Here)
	acked := r.Secrets(r.Here, "acked", 3)
	r.CorruptWAL(broken, r.Here)
	r.Words["MANAGER"], r.Words["SERVING"] = broken, flags(r, steward)
	symptom(r, r.Here, "docker node ls")
	r.WantPrinted(r.Here, []string{"runbook", "manager-broken"}, "the current ones from the API", "# on "+broken+"\n",
		"--manager "+steward+"=ssh://root@"+r.Node(steward).Address.String())
	symptom(r, broken, "docker info")
	symptom(r, broken, "docker node ls")
	r.At("Confirm the problem", "swarmdr quorum").Code = 1
	r.At("Confirm the problem", "swarmdr log verify").Code = 5
	r.Follow()
	wantManagers(r, r.Here)
	r.WantSecrets(broken, acked)
	r.WantAside(broken)
	if n := len(r.Nodes(r.Here)); n != 3 {
		t.Errorf("%d node objects", n)
	}
}
