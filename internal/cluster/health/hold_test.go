package health_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestInspectHold(t *testing.T) {
	dir, state := fixture.Copy(t, fixture.Plain).Dir, t.TempDir()
	l := health.NewInspector(health.LocalOptions{Dir: dir, StateDir: state})
	if local := inspect(t, l); local.Held != nil || len(local.Errors) > 0 {
		t.Errorf("%+v", local)
	}
	since := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	data, err := json.Marshal(recovery.Hold{Token: "7c1e", From: "n3", Since: since})
	require.NoError(t, err)
	writeHold(t, state, string(data))
	if h := inspect(t, l).Held; h == nil || *h != (quorum.Hold{Token: "7c1e", From: "n3", Since: since}) {
		t.Errorf("%+v", h)
	}
	writeHold(t, state, "{")
	if local := inspect(t, l); local.Held != nil || !strings.Contains(strings.Join(local.Errors, " "), "read hold") {
		t.Errorf("a damaged record: %+v, %q", local.Held, local.Errors)
	}
}

func writeHold(t *testing.T, stateDir, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(stateDir, "held.json"), []byte(text), 0o600))
}

// A hold is seen on the manager itself, and by others through its agent.
func TestCheckFindsHolds(t *testing.T) {
	tier.Need(t, tier.Quick)
	voters := seven(t)[:4]
	hold := &quorum.Hold{Token: "7c1e", From: "n4", Since: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	result := check(t, health.Options{
		Engine: api{hangs: true}, Known: health.Members{Self: "n1", Voters: voters},
		Self: func(context.Context) (health.Local, error) { return health.Local{NodeID: "n1", Held: hold}, nil },
		Agents: agents{
			"n2": func() (health.Local, error) { return health.Local{NodeID: "n2", Held: hold}, nil },
			"n3": func() (health.Local, error) { return health.Local{NodeID: "n3"}, nil },
			"n4": func() (health.Local, error) { return health.Local{NodeID: "n4"}, nil },
		},
	})
	var held []string
	for _, f := range result.Quorum.Findings {
		if f.Code == quorum.CodeHeld {
			held = append(held, f.Subject)
			if !strings.Contains(f.Text, "recovery on m4, since 2026-01-02 03:04:05 UTC (token 7c1e)") || f.Status != quorum.StatusWarning {
				t.Errorf("%+v", f)
			}
		}
	}
	if !slices.Equal(held, []string{"m1", "m2"}) {
		t.Errorf("held %q", held)
	}
	if result.Local.Held == nil || member(t, result.Quorum, "n2").Local.Held == nil || member(t, result.Quorum, "n3").Local.Held != nil {
		t.Errorf("%+v", result.Quorum.Managers)
	}
}
