package engine_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// serveService simulates a dockerd that is newer than the client. It rejects the first updates with
// these messages. updates returns the URL and the body of each update.
func serveService(t *testing.T, spec string, refusals ...string) (d engine.Daemon, updates func() []string) {
	var mu sync.Mutex
	var seen []string
	d.Client = serveEngine(t, "1.99", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if strings.HasSuffix(r.URL.Path, "/tasks") {
			fmt.Fprint(w, "[]")
			return
		}
		if r.Method == http.MethodGet {
			fmt.Fprintf(w, `{"ID":"s1","Version":{"Index":%d},"Spec":%s}`, len(seen), spec)
			return
		}
		body, _ := io.ReadAll(r.Body)
		if seen = append(seen, r.URL.String()+" "+string(body)); len(seen) <= len(refusals) {
			answer(http.StatusInternalServerError, refusals[len(seen)-1])(w, r)
			return
		}
		spec = string(body)
	})
	return d, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(seen)
	}
}

func TestEditServiceKeepsTheRestOfTheSpec(t *testing.T) {
	const spec = `{"Labels":{%s},"Name":"db","Newer":[1.5,null],"TaskTemplate":{"ContainerSpec":{"Newer":{"a":true}},"ForceUpdate":18446744073709551615,` +
		`"Placement":{"Constraints":[%s],"MaxReplicas":%d,"Newer":9007199254740993,"Preferences":[{"Spread":{"SpreadDescriptor":"node.labels.zone"}}]}},"UpdateConfig":{"Newer":1}}`
	d, updates := serveService(t, fmt.Sprintf(spec, `"a":"b"`, `"x==y"`, 3))
	require.NoError(t, d.EditService(t.Context(), "db", func(s *workload.Service) {
		s.Labels["c"], s.Constraints, s.MaxPerNode = "d", append(s.Constraints, "v==w"), s.MaxPerNode-1
	}))
	want := "/v1.99/services/s1/update?version=2 " + fmt.Sprintf(spec, `"a":"b","c":"d"`, `"x==y","v==w"`, 2)
	if got := updates(); len(got) != 3 || got[2] != want {
		t.Errorf("sent\n%s\nwant\n%s", got, want)
	}
}

// Swarmkit crashes on a service without a placement if one of its tasks has one.
func TestEditServiceAlwaysSendsAPlacement(t *testing.T) {
	for _, task := range []string{`{}`, `{"Placement":{"Constraints":["x==y"]}}`} {
		d, updates := serveService(t, `{"TaskTemplate":`+task+`}`)
		require.NoError(t, d.EditService(t.Context(), "db", func(s *workload.Service) { s.Constraints = nil }))
		if got := updates()[0]; !strings.Contains(got, `"Placement":{"Constraints":null,"MaxReplicas":0}`) {
			t.Errorf("%s: sent %s", task, got)
		}
	}
}

func TestEditServiceRetriesOnlyAConflict(t *testing.T) {
	const conflict = "rpc error: code = Unknown desc = update out of sequence"
	addOne := func(s *workload.Service) { s.MaxPerNode++ }
	d, updates := serveService(t, `{"TaskTemplate":{}}`, conflict, conflict)
	err := d.EditService(t.Context(), "db", addOne)
	if got := updates(); err != nil || len(got) != 3 || !strings.Contains(got[2], "version=2 ") || !strings.Contains(got[2], `"MaxReplicas":1`) {
		t.Errorf("sent %q: %v", got, err)
	}
	d, updates = serveService(t, `{"TaskTemplate":{}}`, "secret not found: key")
	if err := d.EditService(t.Context(), "db", addOne); err == nil || !strings.Contains(err.Error(), "secret not found") || len(updates()) != 1 {
		t.Errorf("sent %q: %v", updates(), err)
	}
}

func TestServiceEditorAndMissingObjects(t *testing.T) {
	for code, fails := range map[int]bool{http.StatusNotFound: false, http.StatusInternalServerError: true} {
		d := engine.Daemon{Client: serveEngine(t, "1.41", answer(code, "no"))}
		if err := d.EditService(t.Context(), "db", func(*workload.Service) {}); (err != nil) != fails {
			t.Errorf("status %d, service: %v", code, err)
		}
		if err := d.EditNodeLabels(t.Context(), "n1", func(map[string]string) {}); (err != nil) != fails {
			t.Errorf("status %d, node: %v", code, err)
		}
		for _, kind := range []string{workload.Volume, workload.Image} {
			if has, err := d.Has(t.Context(), workload.Data{Kind: kind, Source: "pg"}); has || (err != nil) != fails {
				t.Errorf("status %d, %s: %v, %v", code, kind, has, err)
			}
		}
	}
}

func TestWorkloadsShowAnUpdate(t *testing.T) {
	for state, want := range map[string]bool{"updating": true, "rollback_started": true, "paused": false, "completed": false} {
		c := serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
			switch {
			case strings.HasSuffix(r.URL.Path, "/services"):
				fmt.Fprintf(w, `[{"ID":"s1","UpdateStatus":{"State":%q}}]`, state)
			case strings.HasSuffix(r.URL.Path, "/swarm"):
				fmt.Fprint(w, "{}")
			default:
				fmt.Fprint(w, "[]")
			}
		})
		if swarm, err := c.Workloads(t.Context()); err != nil || swarm.Services[0].Updating != want {
			t.Errorf("%s: %+v, %v", state, swarm.Services, err)
		}
	}
}

// A host that rejoins may have a new disk, so it must not inherit the label for the old one.
func TestRestoredLabelsIncludeNoDataLabel(t *testing.T) {
	sent := make(chan string, 1)
	d := engine.Daemon{Client: serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, `{"ID":"n1","Spec":{"Labels":{"swarmdr.data.own":"present"}}}`)
			return
		}
		body, _ := io.ReadAll(r.Body)
		sent <- string(body)
	})}
	require.NoError(t, d.DressNode(t.Context(), "n1", map[string]string{"swarmdr.data.old": "present", "zone": "a"}, "active"))
	if got := <-sent; !strings.Contains(got, `"Labels":{"swarmdr.data.own":"present","zone":"a"}`) {
		t.Errorf("sent %s", got)
	}
}

func TestPreviousSpecShowsAnEndedHold(t *testing.T) {
	const specs = `{"TaskTemplate":{}},"PreviousSpec":{"Labels":{"swarmdr.held":"{\"node_label\":\"swarmdr.data.s1\"}"},"TaskTemplate":{"Placement":{"Constraints":[%s]}}}`
	for constraint, want := range map[string]bool{`"node.labels.swarmdr.data.s1==present"`: true, "": false} { // a release removes it first
		d, _ := serveService(t, fmt.Sprintf(specs, constraint))
		require.NoError(t, d.EditService(t.Context(), "db", func(s *workload.Service) {
			if (s.EndedHold != nil) != want {
				t.Errorf("after the constraints [%s], the ended hold is %+v", constraint, s.EndedHold)
			}
		}))
	}
}
