package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/report/web"
)

// typedService has a canary in each of the six free-text fields.
func (c *canaries) typedService() *api.Service {
	return &api.Service{ID: "typed", Spec: api.ServiceSpec{
		Annotations: api.Annotations{Name: "typed", Labels: map[string]string{"basicauth": c.text()}},
		Mode:        &api.ServiceSpec_Global{Global: &api.GlobalService{}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
			Image: "redis:7", Labels: map[string]string{"dsn": c.text()}, Env: []string{"PASSWORD=" + c.text()},
			Command: []string{c.text()}, Args: []string{"--requirepass", c.text()},
			Healthcheck: &api.HealthConfig{Test: []string{"CMD-SHELL", c.text()}},
		}}},
	}}
}

// Labels, commands, arguments and health checks reach neither the status page, nor the
// views of the log, nor an exported Compose file.
func TestTypedValuesAreRedacted(t *testing.T) {
	p, c := &canarySwarm{work: t.TempDir()}, &canaries{}
	s := swarmgen.New(t, filepath.Join(p.work, "swarm"), swarmgen.Options{})
	s.Update(func(tx store.Tx) error { return create(tx, c.typedService()) })
	s.Update(func(tx store.Tx) error { return update(tx, c.typedService()) })
	s.Close()
	t.Setenv("SWARMDR_CONFIG", os.DevNull)
	run := func(line string) string {
		t.Helper()
		code, printed, written := p.runInto(t, append(strings.Fields(line), "--dir", s.Dir))
		if code != exitOK {
			t.Fatalf("%s: exit %d: %s", line, code, printed)
		}
		return printed + written
	}
	for line, want := range map[string]int{
		"log show": 0, "log show -o json": 0, "log state service typed": 0, "log state service -o json": 0, "agent query changes": 0,
		"log state service -o json --reveal": 6, "log export service typed --out OUT": 0, "log export service typed --out OUT --reveal": 6,
	} {
		if got := strings.Count(run(line), canaryStem); got != want {
			t.Errorf("%s shows %d values, want %d", line, got, want)
		}
	}

	var observed struct{ Changes []health.Change }
	require.NoError(t, json.Unmarshal([]byte(run("agent query changes")), &observed))
	w := httptest.NewRecorder()
	web.Handler(func() *health.Report { return &health.Report{Changes: observed.Changes} }).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	if html := w.Body.String(); strings.Contains(html, canaryStem) || !strings.Contains(html, "label basicauth") {
		t.Errorf("the page should name the label and show no value:\n%s", html)
	}
}
