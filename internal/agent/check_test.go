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
)

// ready returns an agent whose background tasks are not running.
func (r *rig) ready() *Agent {
	r.Helper()
	a := r.agent()
	require.NoError(r, a.setUp())
	r.Cleanup(a.agents.Close)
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

func managers(ids ...string) Observed {
	m := savedMembers{Self: ids[0]}
	for _, id := range ids {
		m.Voters = append(m.Voters, savedVoter{ID: id, Hostname: "host-" + id, Addr: "127.0.0.1:1"})
	}
	return Observed{Members: m}
}

// An agent that first starts without a quorum reads the voters from the log once, admits
// them and saves them.
func TestVotersFromLog(t *testing.T) {
	r := newRig(t)
	r.setAnswer(topicVoters, managers("n1", "n2", "n3"))
	a := r.ready()
	a.watcher.checker.setLogIndex(7)
	for range 3 {
		a.watcher.check(t.Context())
	}
	if a.watcher.failure != nil || !a.roster.Has("n2") || !a.roster.Has("n3") || a.roster.Has("n4") {
		t.Errorf("%v; n2 %v, n3 %v", a.watcher.failure, a.roster.Has("n2"), a.roster.Has("n3"))
	}
	if n := r.calls(topicVoters); n != 1 {
		t.Errorf("the log was read %d times", n)
	}
	again := r.ready()
	if !again.roster.Has("n2") || again.state.members().Self != "n1" {
		t.Error("after a restart it knows them no more")
	}
}

// The log is read again only after it has grown.
func TestLogIsRereadAfterItGrows(t *testing.T) {
	r := newRig(t)
	r.setAnswer(topicVoters, managers("n1", "n2"))
	a := r.ready()
	l := a.watcher.checker
	l.setLogIndex(7)
	a.watcher.check(t.Context())
	r.setAnswer(topicVoters, managers("n1", "n4"))
	l.setLogIndex(8)
	a.watcher.check(t.Context())
	if n := r.calls(topicVoters); n != 1 {
		t.Errorf("a moment later it was read again: %d", n)
	}
	l.readAt = l.readAt.Add(-logReadInterval)
	a.watcher.check(t.Context())
	if n := r.calls(topicVoters); n != 2 || !a.roster.Has("n4") || a.roster.Has("n2") {
		t.Errorf("it was read %d times; n4 %v", n, a.roster.Has("n4"))
	}
	require.NoError(t, os.Remove(filepath.Join(r.dir, topicVoters)))
	l.setLogIndex(9)
	l.readAt = l.readAt.Add(-logReadInterval)
	a.watcher.check(t.Context())
	if a.watcher.failure != nil || !a.roster.Has("n4") {
		t.Errorf("what was read before is lost: %v", a.watcher.failure)
	}
}
