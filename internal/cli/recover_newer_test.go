package cli

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/file"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// onlySnapshot makes a store with one snapshot.
func onlySnapshot(t *testing.T) (dir string, m *snapshot.Manifest) {
	t.Helper()
	dir = vectorStore(t, "x25519")
	names, err := snapshot.List(t.Context(), file.New(dir), "")
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	m, _, err = snapshot.Load(t.Context(), file.New(dir), names[0], nil)
	require.NoError(t, err)
	return dir, m
}

// TestNewerSnapshot: only a snapshot that goes further than the log is told of.
func TestNewerSnapshot(t *testing.T) {
	dir, m := onlySnapshot(t)
	for _, c := range []struct {
		what        string
		term, index int
		want        bool
	}{
		{"the same", 0, 0, false},
		{"a longer log", 0, 1, false},
		{"a shorter log", 0, -1, true},
		{"a longer log of an earlier term", -1, 5, true},
		{"a shorter log of a later term", 1, -5, false},
	} {
		log := m.Contents
		log.Term, log.Index = log.Term+uint64(c.term), log.Index+uint64(c.index)
		text, err := newerIn(t.Context(), config.Config{}, config.Store{URL: "file://" + dir}, log)
		if err != nil || strings.Contains(text, "--snapshot "+string(m.Name)) != c.want {
			t.Errorf("%s: %q, %v", c.what, text, err)
		}
	}
}

// The plan itself warns, for whoever reads it as JSON too, and also of a store that does
// not tell.
func TestPlanWarnsOfNewerSnapshot(t *testing.T) {
	dir, m := onlySnapshot(t)
	p := &recovery.Plan{Situation: recovery.QuorumLost, Evidence: recovery.Evidence{Contents: m.Contents}}
	p.Evidence.Contents.Index--
	cfg := config.Config{Stores: []config.Store{{URL: "file://" + dir}, {URL: "file:///dev/null"}, {URL: "file://" + t.TempDir()}}}
	(&recoverOptions{}).warnOfNewer(t.Context(), cfg, p)
	if len(p.Warnings) != 2 || !strings.Contains(p.Warnings[0], "--snapshot "+string(m.Name)+" with --identity FILE") || !strings.Contains(p.Warnings[1], "/dev/null") {
		t.Errorf("%q", p.Warnings)
	}
}
