package restore

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// onlySnapshot returns a recorded store with one snapshot. Do not write to it.
func onlySnapshot(t *testing.T) (dir string, m *snapshot.Manifest) {
	t.Helper()
	dir, err := filepath.Abs("../../../testfixtures/vectors/x25519/store")
	require.NoError(t, err)
	names, err := snapshot.List(t.Context(), file.New(dir), "")
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	m, _, err = snapshot.Load(t.Context(), file.New(dir), names[0], nil)
	require.NoError(t, err)
	return dir, m
}

// Only a snapshot that is ahead of the log is reported.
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
		text, err := newerIn(t.Context(), host.New(config.Config{}, host.Options{}), config.Store{URL: "file://" + dir}, log)
		if err != nil || strings.Contains(text, "--snapshot "+string(m.Name)) != c.want {
			t.Errorf("%s: %q, %v", c.what, text, err)
		}
	}
}

// The warnings are part of the plan, so its JSON has them too. A store that cannot be read also causes
// a warning.
func TestPlanWarnsOfNewerSnapshot(t *testing.T) {
	dir, m := onlySnapshot(t)
	p := &recovery.Plan{Situation: recovery.QuorumLost, Evidence: recovery.Evidence{Contents: m.Contents}}
	p.Evidence.Contents.Index--
	cfg := config.Config{Stores: []config.Store{{URL: "file://" + dir}, {URL: "file:///dev/null"}, {URL: "file://" + t.TempDir()}}}
	warnOfNewer(t.Context(), host.New(cfg, host.Options{}), p)
	if len(p.Warnings) != 2 || !strings.Contains(p.Warnings[0], "--snapshot "+string(m.Name)+" --identity FILE") || !strings.Contains(p.Warnings[1], "/dev/null") {
		t.Errorf("%q", p.Warnings)
	}
}
