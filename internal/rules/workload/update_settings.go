package workload

import (
	"encoding/json"
	"reflect"
	"strings"
	"time"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
)

// restoreUpdateSettings puts the value of an UpdateConfigLabel back into a spec from a raft log. It leaves the fields that
// the operator has changed since the override.
func restoreUpdateSettings(spec *api.ServiceSpec, label string) {
	var kept struct {
		FailureAction, Order string
		Delay, Monitor       time.Duration
	}
	u := spec.Update
	if u == nil || json.Unmarshal([]byte(label), &kept) != nil {
		return
	}
	if u.FailureAction == api.UpdateConfig_CONTINUE {
		u.FailureAction = api.UpdateConfig_FailureAction(api.UpdateConfig_FailureAction_value[strings.ToUpper(kept.FailureAction)])
	}
	if kept.Order == "start-first" {
		u.Order = api.UpdateConfig_START_FIRST
	}
	if u.Delay == 0 {
		u.Delay = kept.Delay
	}
	if u.Monitor == nil && kept.Monitor != 0 {
		u.Monitor = gogotypes.DurationProto(kept.Monitor)
	}
	if label == "null" && reflect.DeepEqual(u, &api.UpdateConfig{Parallelism: 1}) {
		spec.Update = nil
	}
}
