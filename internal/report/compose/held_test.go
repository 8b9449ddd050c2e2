package compose_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/compose"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestHeldServiceHasItsOwnSpec(t *testing.T) {
	want, err := compose.Stack(shop(), "shop", false)
	require.NoError(t, err)
	swarm := shop()
	for _, service := range swarm.Services {
		workload.EditSpec(&service.Spec, func(s *workload.Service) {
			workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "x", Limit: 77}}.Apply(s)
		})
	}
	got, err := compose.Stack(swarm, "shop", false)
	require.NoError(t, err)
	_, wantBody, _ := strings.Cut(string(want.YAML), "\nservices:")
	head, body, _ := strings.Cut(string(got.YAML), "\nservices:")
	if body == "" || body != wantBody || !strings.Contains(head, "is held") {
		t.Errorf("got\n%s\nwant a note, and\n%s", got.YAML, wantBody)
	}
}
