package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestState(t *testing.T) {
	path := filepath.Join(t.TempDir(), "agent.json")
	m := loadState(path, slog.New(slog.DiscardHandler))
	if known := m.members(); known.Self != "" || known.Voters != nil || m.drill() != nil {
		t.Errorf("a new one knows %+v", known)
	}
	want := health.Members{Self: "n1", Voters: []quorum.Voter{
		{ID: "n1", Hostname: "m1", Addr: "10.0.0.1:2377", Labels: map[string]string{"zone": "a"}, Availability: "drain", Engine: "28.5.2"},
		{ID: "n2", Hostname: "m2", Addr: "10.0.0.2:2377"},
	}}
	m.setMembers(want)
	m.setDrill(&health.Drill{At: time.Unix(1, 0).UTC(), OK: true})

	again := loadState(path, slog.New(slog.DiscardHandler))
	if got := again.members(); !reflect.DeepEqual(got, want) {
		t.Errorf("after a restart: %+v, want %+v", got, want)
	}
	if d := again.drill(); d == nil || !d.OK {
		t.Errorf("drill %+v", d)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}

// An unchanged state is not written again.
func TestStateWrites(t *testing.T) {
	path := filepath.Join(t.TempDir(), "agent.json")
	m := loadState(path, slog.New(slog.DiscardHandler))
	m.setMembers(health.Members{Self: "n1"})
	require.NoError(t, os.Remove(path))
	m.setMembers(health.Members{Self: "n1"})
	if _, err := os.Stat(path); err == nil {
		t.Error("it was written again")
	}
}

func TestStateDamaged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "agent.json")
	require.NoError(t, os.WriteFile(path, []byte(`{"self":"n1","voters":[{`), 0o600))
	log := &lockedText{}
	m := loadState(path, slog.New(slog.NewTextHandler(log, nil)))
	if m.members().Self != "" || log.String() == "" {
		t.Errorf("knows %+v, says %q", m.members(), log)
	}
}
