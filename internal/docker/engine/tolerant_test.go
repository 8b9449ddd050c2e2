package engine_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// Docker 28 stores a name as a DNS server, and the client's type is an address.
const undecodableTask = `{"ContainerSpec":{"DNSConfig":{"Nameservers":["resolver","10.0.0.1"]},"Mounts":[{"Source":"db","Target":"/d","Type":"volume"}]}}`

func TestUndecodableValueHidesNothingElse(t *testing.T) {
	c := serveEngine(t, "1.51", func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/services") {
			fmt.Fprintf(w, `[{"ID":"a","Spec":{"TaskTemplate":%s}},{"ID":"b"}]`, undecodableTask)
		} else if r.URL.Query().Has("filters") {
			fmt.Fprintf(w, `[{"Spec":%s,"ServiceID":"a","NodeID":"n","Status":{"State":"running"}}]`, undecodableTask)
		}
	})
	all, err := engine.Daemon{Client: c}.Services(t.Context())
	if err != nil || len(all) != 2 || !all[0].Bound || all[0].Tasks["n"] != 1 {
		t.Errorf("%+v: %v", all, err)
	}
}

func TestWrongAnswerIsNoEmptyList(t *testing.T) {
	for _, body := range []string{`{"a":1}`, `"a"`, `[{"ID":`, ``} {
		c := serveEngine(t, "1.51", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
		if _, err := (engine.Daemon{Client: c}).Services(t.Context()); err == nil {
			t.Errorf("%q is accepted", body)
		}
	}
}

func TestUpdateKeepsUndecodableValues(t *testing.T) {
	d, updates := serveService(t, `{"TaskTemplate":`+undecodableTask+`}`)
	require.NoError(t, d.ForceUpdate(t.Context(), "db"))
	if got := updates()[0]; !strings.Contains(got, `["resolver","10.0.0.1"]`) || !strings.Contains(got, `"ForceUpdate":1`) {
		t.Errorf("sent %s", got)
	}
}
