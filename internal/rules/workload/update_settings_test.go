package workload_test

import (
	"reflect"
	"testing"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestUnholdRestoresUpdateSettings(t *testing.T) {
	for label, want := range map[string]*api.UpdateConfig{
		`null`: nil,
		`{"Delay":null,"FailureAction":"pause","Order":"stop-first"}`: {Parallelism: 1},
		`{"Delay":7,"FailureAction":"rollback","Monitor":60000000000,"Order":"start-first"}`: {
			Parallelism: 1, Delay: 7, Monitor: &gogotypes.Duration{Seconds: 60}, FailureAction: api.UpdateConfig_ROLLBACK, Order: api.UpdateConfig_START_FIRST,
		},
	} {
		spec := &api.ServiceSpec{Update: &api.UpdateConfig{Parallelism: 1, FailureAction: api.UpdateConfig_CONTINUE}}
		spec.Annotations.Labels = map[string]string{workload.UpdateConfigLabel: label}
		workload.EditSpec(spec, guardWithLimit(0).Apply)
		workload.EditSpec(spec, (*workload.Service).Unhold)
		if !reflect.DeepEqual(spec.Update, want) || len(spec.Annotations.Labels) > 0 {
			t.Errorf("%s: got %v", label, spec)
		}
	}
}
