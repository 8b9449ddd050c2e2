package engine_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestHealthCheckReturnsAsItWas(t *testing.T) {
	edit := func(spec string, change func(*workload.Service)) string {
		d, updates := serveService(t, spec)
		require.NoError(t, d.EditService(t.Context(), "db", change))
		_, edited, _ := strings.Cut(updates()[len(updates())-1], " ")
		return edited
	}
	keep := func(*workload.Service) {}
	for _, check := range []string{`null`, `{"Interval":9007199254740993,"Newer":true,"Test":["CMD","check"]}`} {
		original := edit(`{"TaskTemplate":{"ContainerSpec":{"Healthcheck":`+check+`}}}`, keep)
		unchecked := edit(edit(original, func(s *workload.Service) { s.Unchecked = true }), keep)
		if !strings.Contains(unchecked, `"Healthcheck":{"Test":["NONE"]}`) {
			t.Errorf("the health check is not disabled: %s", unchecked)
		}
		if got := edit(unchecked, func(s *workload.Service) { s.Unchecked = false }); got != original {
			t.Errorf("got %s, want %s", got, original)
		}
	}
	for _, check := range []string{`null`, `{"Test":["CMD","check"]}`, `{"StartPeriod":9007199254740993}`} {
		for _, update := range []string{`null`, `{"Order":"start-first","Parallelism":2}`} {
			original := edit(`{"UpdateConfig":`+update+`,"TaskTemplate":{"ContainerSpec":{"Healthcheck":`+check+`}}}`, keep)
			slow := edit(edit(original, (*workload.Service).BeginSlowStart), (*workload.Service).BeginSlowStart)
			ended := edit(slow, (*workload.Service).EndSlowStart)
			if !strings.Contains(slow, `"StartPeriod":2592000000000000`) || strings.Contains(ended, `"Order":"start-first"`) {
				t.Errorf("got %s, and then %s", slow, ended)
			}
			got := edit(ended, func(s *workload.Service) {
				s.StopsFirst = false
				s.Restarts = 0
			})
			if got != original {
				t.Errorf("got %s, want %s", got, original)
			}
		}
	}
}
