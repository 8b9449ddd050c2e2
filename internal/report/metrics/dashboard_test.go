package metrics_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

type panel struct {
	ID         int
	Type       string
	Title      string
	Datasource struct{ UID string }
	GridPos    struct{ X, Y, W, H int }
	Targets    []struct{ Expr string }
}

func dashboard(t *testing.T) []panel {
	t.Helper()
	data, err := os.ReadFile("../../../schedules/grafana/swarmdr.json")
	require.NoError(t, err)
	var d struct {
		SchemaVersion int
		Panels        []panel
		Templating    struct {
			List []struct{ Name, Definition string }
		}
	}
	require.NoError(t, json.Unmarshal(data, &d))
	if d.SchemaVersion < 38 || len(d.Panels) < 20 {
		t.Fatalf("schema %d, %d panels", d.SchemaVersion, len(d.Panels))
	}
	for _, v := range d.Templating.List {
		wantOurs(t, v.Name, v.Definition)
	}
	return d.Panels
}

// TestDashboard checks that each panel queries existing metrics from the selected data source, in
// PromQL that promtool accepts.
func TestDashboard(t *testing.T) {
	type recording struct {
		Record string `yaml:"record"`
		Expr   string `yaml:"expr"`
	}
	var asked []recording
	for _, p := range dashboard(t) {
		if p.Title == "" || p.Type != "row" && (p.Datasource.UID != "${datasource}" || len(p.Targets) == 0) {
			t.Errorf("panel %d %q has no title, data source or target", p.ID, p.Title)
		}
		for _, target := range p.Targets {
			wantOurs(t, p.Title, target.Expr)
			if !strings.Contains(target.Expr, `cluster=~"$cluster", job=~"$job"`) {
				t.Errorf("%s: of all swarms: %s", p.Title, target.Expr)
			}
			asked = append(asked, recording{fmt.Sprint("panel:", p.ID, ":", len(asked)), target.Expr})
		}
	}
	file := map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": asked}}}
	data, err := yaml.Marshal(file)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "panels.yaml")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	promtool(t, "check", "rules", path)
}

// No panel may overlap another or exceed the 24 columns.
func TestDashboardLayout(t *testing.T) {
	taken, ids := map[[2]int]string{}, map[int]bool{}
	for _, p := range dashboard(t) {
		if ids[p.ID] {
			t.Errorf("panel %d twice", p.ID)
		}
		ids[p.ID] = true
		g := p.GridPos
		if g.X < 0 || g.W < 1 || g.H < 1 || g.X+g.W > 24 {
			t.Errorf("%s: %+v", p.Title, g)
		}
		for x := g.X; x < g.X+g.W; x++ {
			for y := g.Y; y < g.Y+g.H; y++ {
				if other := taken[[2]int{x, y}]; other != "" {
					t.Fatalf("%s covers %s", p.Title, other)
				}
				taken[[2]int{x, y}] = p.Title
			}
		}
	}
}
