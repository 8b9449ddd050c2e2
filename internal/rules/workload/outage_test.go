package workload

import (
	"strings"
	"testing"
	"time"
)

const (
	crashLoop  = "failed:8s failed:8s failed:8s ready:1s"
	rejectLoop = "rejected:5s rejected:5s rejected:5s"
)

func TestIsDown(t *testing.T) {
	for history, want := range map[string]bool{
		"":                                    false,
		"running:1s":                          false,
		"shutdown:9h starting:9m":             false,
		"shutdown:9h ready:5s":                false,
		"failed:9h":                           false,
		"failed:9h ready:5s":                  false,
		"complete:3s ready:5s":                false,
		"complete:3s ready:9h":                false,
		"complete:3s complete:8s gap:1m":      false,
		"ready:9h":                            false,
		"shutdown:9h pending:5s":              false,
		"rejected:5s rejected:5s starting:1s": false,
		rejectLoop + " starting:9m":           false,
		"shutdown:9h pending:1m":              true,
		"complete:9h pending:1m":              true,
		"failed:9h gap:1m":                    true,
		"failed:9h ready:1h":                  true,
		crashLoop:                             true,
		rejectLoop:                            true,
		rejectLoop + " ready:1s":              true,
	} {
		s := withHistory(t, history)
		if got := New(s).IsDown("db"); got != want {
			t.Errorf("%q: down is %v", history, got)
		}
		s.Services[0].Replicas = 0
		if New(s).IsDown("db") {
			t.Errorf("%q is down although it wants no task", history)
		}
	}
}

func TestRestingServiceHasNoRisk(t *testing.T) {
	for _, history := range []string{"complete:3s ready:1s", "complete:3s ready:9h"} {
		if need := New(withHistory(t, history)).Needs()[0]; need.Has(NotRunning) {
			t.Errorf("%q has the risks %v", history, need.Risks)
		}
	}
}

func TestGlobalServiceWithoutANode(t *testing.T) {
	s := withHistory(t, "shutdown:9h gap:1m")
	s.Services[0].Global = true
	s.Services[0].Constraints = []string{"node.labels.db==yes"}
	if !New(s).IsDown("db") {
		t.Error("it is not down after its node has lost the label")
	}
	s.Services[0].Previous = &PreviousSpec{}
	if New(s).IsDown("db") {
		t.Error("it is down after the operator has switched it off")
	}
	s.Services[0].Previous.Constraints = s.Services[0].Constraints
	s.Tasks[0].Placement = &Placement{}
	if New(s).IsDown("db") {
		t.Error("it is down after another update while it is switched off")
	}
	s.Tasks[0].Error = "assigned node no longer meets constraints"
	if !New(s).IsDown("db") {
		t.Error("it is not down after its node has lost a label that the task predates")
	}
	s.Tasks[0].Error = ""
	s.Tasks[0].Placement.Constraints = s.Services[0].Constraints
	if !New(s).IsDown("db") {
		t.Error("it is not down after a lost label and another update")
	}
}

func TestNewServiceMayGetItsDirectory(t *testing.T) {
	s := pinnedDatabase(t, rejectLoop)
	rejectPath(&s, "n1")
	if got := New(s).CauseOf("db", nil).Remedy.String(); !strings.Contains(got, "only if the service is new") || strings.Contains(got, "restore") {
		t.Error(got)
	}
}

// pinnedDatabase has its data on w1, and a second node.
func pinnedDatabase(t *testing.T, history string) Swarm {
	s := withHistory(t, history)
	s.Nodes = []Node{{ID: "n1", Hostname: "w1", Ready: true, Availability: Active}, {ID: "n2", Hostname: "w2", Ready: true, Availability: Active}}
	db := &s.Services[0]
	db.Labels = map[string]string{BackupLabel: "true"}
	db.Constraints = []string{"node.hostname==w1"}
	db.Mounts = []Mount{{Type: "bind", Source: "/srv/db", Target: "/data"}}
	return s
}

func update(s *Swarm, age time.Duration) *Service {
	db := &s.Services[0]
	db.UpdateStarted = s.Read.Add(-age)
	db.Previous = &PreviousSpec{Constraints: db.Constraints, HasOtherTasks: true}
	return db
}

func rejectPath(s *Swarm, nodeID string) {
	for i := range s.Tasks {
		s.Tasks[i].NodeID = nodeID
		s.Tasks[i].Error = `invalid mount config for type "bind": bind source path does not exist: /srv/db`
	}
}

func TestCauseOf(t *testing.T) {
	const (
		pending  = "shutdown:9h pending:1m"
		rollback = "`docker service rollback db`"
	)
	for name, c := range map[string]struct {
		history       string
		change        func(*Swarm)
		want, forbids string
	}{
		"renamed node": {pending, func(s *Swarm) { s.Nodes[0].Hostname = "new" },
			"No node meets its constraint node.hostname==w1. Its data is on new. To let it run on its data again, run " +
				"`docker service update --constraint-rm node.hostname==w1 --constraint-add node.hostname==new db`", ""},
		"lost label": {pending, func(s *Swarm) { s.Services[0].Constraints = []string{"node.labels.db == yes"} },
			"`docker node update --label-add db=yes w1`", ""},
		"renamed node, no further task": {"failed:9h gap:1m", func(s *Swarm) { s.Nodes[0].Hostname = "new" }, "`docker service update --force --constraint-rm", ""},
		"lost label, no further task": {"failed:9h gap:1m", func(s *Swarm) { s.Services[0].Constraints = []string{"node.labels.db==yes"} },
			"db=yes w1`, and then `docker service update --force db`", ""},
		"label that others may need": {pending, func(s *Swarm) {
			s.Services[0].Constraints = []string{"node.labels.zone==a"}
			s.Nodes[0].Labels = map[string]string{"zone": "b"}
		}, "--constraint-add node.hostname==w1 db", "--label-add"},
		"several replicas": {pending, func(s *Swarm) {
			s.Services[0].Constraints = []string{"node.labels.db==yes"}
			s.Services[0].Replicas = 2
		}, "Its data is on w1", "`"},
		"removed node": {pending, func(s *Swarm) { s.Nodes = s.Nodes[1:] }, "--kit FILE`. The service then stays held. To start it there, run " +
			"`docker service update --detach --constraint-rm node.hostname==w1 --constraint-add node.hostname==NODE db`, and then `swarmdr services release db`", ""},
		"drained node": {pending, func(s *Swarm) { s.Nodes[0].Availability = Drain }, "`docker node update --availability active w1`", ""},

		"missing path": {rejectLoop, func(s *Swarm) { rejectPath(s, "n1") }, "The path /srv/db does not exist on w1", "mkdir"},
		"path of an update": {rejectLoop, func(s *Swarm) {
			rejectPath(s, "n1")
			update(s, time.Hour).Previous.HasOtherMounts = true
		}, "wrong path", "rollback"},
		"missing path on all nodes": {rejectLoop, func(s *Swarm) {
			s.Services[0].Constraints = nil
			rejectPath(s, "n2")
		}, "mount that on w1", ""},

		"pinned to a node without the path": {rejectLoop, func(s *Swarm) {
			s.Services[0].Constraints = []string{"node.hostname==w2"}
			rejectPath(s, "n2")
		}, "--constraint-add node.hostname==w1 db`. To take its newest data to w2 instead, run `swarmdr setup --bind-path /srv/db` on w2. " +
			"Then run `swarmdr volume backup db`, and then `swarmdr volume restore db --from w1 --on w2 --keep-old", "mount that"},
		"forgotten task": {pending, func(s *Swarm) { s.Tasks[len(s.Tasks)-1].NodeID = "" }, "`docker service update --force db`", ""},

		"recent update":          {crashLoop, func(s *Swarm) { update(s, time.Hour) }, rollback, "restore"},
		"old update":             {crashLoop, func(s *Swarm) { update(s, 72*time.Hour) }, "", "update"},
		"update that has worked": {"failed:1h " + crashLoop, func(s *Swarm) { update(s, 2*time.Hour) }, "", "update"},
		"forced update":          {crashLoop, func(s *Swarm) { update(s, time.Hour).Previous.HasOtherTasks = false }, "", "rollback"},
		"release":                {crashLoop, func(s *Swarm) { update(s, time.Hour).EndedHold = &Hold{} }, "", "rollback"},
		"move to another volume": {crashLoop, func(s *Swarm) { update(s, time.Hour).Previous.HasOtherMounts = true }, "", "rollback"},
		"update that has pinned it": {crashLoop, func(s *Swarm) { update(s, time.Hour).Previous.Constraints = nil },
			"the node that has its data, node.hostname==w1", rollback},

		"no further task":           {"failed:9h gap:1m", func(*Swarm) {}, "`docker service update --force db`", ""},
		"no further task, unpinned": {"failed:9h gap:1m", func(s *Swarm) { s.Services[0].Constraints = nil }, "--force --constraint-add node.hostname==w1 db", ""},
	} {
		s := pinnedDatabase(t, c.history)
		c.change(&s)
		cause := New(s).CauseOf("db", []string{"n1"})
		got := cause.Reason + ". " + cause.Remedy.String()
		if !strings.Contains(got, c.want) || (c.forbids != "" && strings.Contains(got, c.forbids)) {
			t.Errorf("%s: got %q, want %q and not %q", name, got, c.want, c.forbids)
		}
	}
}
