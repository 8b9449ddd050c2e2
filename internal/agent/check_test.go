package agent

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// ready is an agent that runs nothing by itself.
func (r *rig) ready() *Agent {
	r.Helper()
	a := r.holder()
	client, err := engine.Connect(r.o.Host, engine.Options{})
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { client.Close() })
	a.client = client
	a.state = loadState(a.path("agent.json"), r.o.Log)
	a.setUp()
	r.Cleanup(a.fleet.Close)
	return a
}

// setAnswer sets the output of a child.
func (r *rig) setAnswer(command string, v any) {
	r.Helper()
	data, err := json.Marshal(v)
	if err == nil {
		err = os.WriteFile(filepath.Join(r.dir, command), data, 0o600)
	}
	if err != nil {
		r.Fatal(err)
	}
}

// calls counts the runs of a child.
func (r *rig) calls(command string) int {
	data, _ := os.ReadFile(filepath.Join(r.dir, "asked"))
	return strings.Count("\n"+string(data), "\n"+command)
}

func (l *checker) setLogIndex(index uint64) {
	l.local = func(context.Context) (health.Local, error) { return health.Local{Index: index}, nil }
}

func managers(ids ...string) health.Quorum {
	q := health.Quorum{Source: "log"}
	for i, id := range ids {
		q.Managers = append(q.Managers, health.Member{NodeID: id, Hostname: "host-" + id, Addr: "127.0.0.1:1", Self: i == 0})
	}
	return q
}

// An agent that first starts without a quorum reads the voters from the log once, admits
// them and saves them.
func TestVotersFromLog(t *testing.T) {
	r := newRig(t)
	r.setAnswer("quorum", managers("n1", "n2", "n3"))
	a := r.ready()
	a.watcher.checker.setLogIndex(7)
	for range 3 {
		a.watcher.check(t.Context())
	}
	if a.watcher.failure != nil || !a.roster.Has("n2") || !a.roster.Has("n3") || a.roster.Has("n4") {
		t.Errorf("%v; n2 %v, n3 %v", a.watcher.failure, a.roster.Has("n2"), a.roster.Has("n3"))
	}
	if n := r.calls("quorum"); n != 1 {
		t.Errorf("the log was read %d times", n)
	}
	again := r.ready()
	if !again.roster.Has("n2") || again.state.members().Self != "n1" {
		t.Error("after a restart it knows them no more")
	}
}

// The log is read again only after it has grown.
func TestLogGoesOn(t *testing.T) {
	r := newRig(t)
	r.setAnswer("quorum", managers("n1", "n2"))
	a := r.ready()
	l := a.watcher.checker
	l.setLogIndex(7)
	a.watcher.check(t.Context())
	r.setAnswer("quorum", managers("n1", "n4"))
	l.setLogIndex(8)
	a.watcher.check(t.Context())
	if n := r.calls("quorum"); n != 1 {
		t.Errorf("a moment later it was read again: %d", n)
	}
	l.readAt = l.readAt.Add(-logReadInterval)
	a.watcher.check(t.Context())
	if n := r.calls("quorum"); n != 2 || !a.roster.Has("n4") || a.roster.Has("n2") {
		t.Errorf("it was read %d times; n4 %v", n, a.roster.Has("n4"))
	}
	require.NoError(t, os.Remove(filepath.Join(r.dir, "quorum")))
	l.setLogIndex(9)
	l.readAt = l.readAt.Add(-logReadInterval)
	a.watcher.check(t.Context())
	if a.watcher.failure != nil || !a.roster.Has("n4") {
		t.Errorf("what was read before is lost: %v", a.watcher.failure)
	}
}
