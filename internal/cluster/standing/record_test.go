package standing_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
)

// saveReplaced saves the record of a replaced worker in a new state directory.
func saveReplaced(t *testing.T) (r standing.Record, stateDir string) {
	t.Helper()
	r.Dir = filepath.Join(fixture.Dir(t, fixture.Worker), "swarm")
	r.NodeID, _ = standing.Node(r.Dir)
	r.Verdict = &replacement.Verdict{NodeID: r.NodeID, Timeline: "first"}
	stateDir = t.TempDir()
	require.NoError(t, r.Save(stateDir))
	return r, stateDir
}

func TestVerdictLastsUntilTheHostIsAnotherNode(t *testing.T) {
	r, stateDir := saveReplaced(t)
	for _, c := range []struct {
		name       string
		dir        string
		isReplaced bool
	}{
		{"the same node", r.Dir, true},
		{"in no swarm", t.TempDir(), true},
		{"another node", filepath.Join(fixture.Dir(t, fixture.Plain), "swarm"), false},
	} {
		r.Dir = c.dir
		require.NoError(t, r.Save(stateDir))
		if got := standing.Read(stateDir).Verdict != nil; got != c.isReplaced {
			t.Errorf("%s: replaced is %t, want %t", c.name, got, c.isReplaced)
		}
	}
}

func TestOverruleRejectsOnlyOneVerdict(t *testing.T) {
	r, stateDir := saveReplaced(t)
	require.NoError(t, standing.Overrule(stateDir, r.Verdict))
	if v := standing.Read(stateDir).Verdict; v != nil {
		t.Errorf("the overruled verdict still applies: %v", v)
	}
	for name, other := range map[string]*replacement.Verdict{
		"a later recovery": {NodeID: r.NodeID, Timeline: "second"},
		"another node":     {NodeID: "other", Timeline: r.Verdict.Timeline},
	} {
		if standing.IsOverruled(stateDir, other) {
			t.Errorf("the verdict about %s is overruled too", name)
		}
	}
}

func TestOverruleWithAClockThatIsBehind(t *testing.T) {
	r, stateDir := saveReplaced(t)
	r.Verdict.Recovered = time.Now().Add(time.Hour)
	require.NoError(t, standing.Overrule(stateDir, r.Verdict))
	if at := standing.Accepted(stateDir); !at.After(r.Verdict.Recovered) {
		t.Errorf("accepted at %v, before the recovery at %v", at, r.Verdict.Recovered)
	}
}

func TestTruncatedRecordIsIgnored(t *testing.T) {
	_, stateDir := saveReplaced(t)
	require.NoError(t, os.Truncate(filepath.Join(stateDir, standing.RecordFile), 60))
	if r := standing.Read(stateDir); r.NodeID != "" || r.Verdict != nil {
		t.Errorf("got %+v, want an empty record", r)
	}
}
