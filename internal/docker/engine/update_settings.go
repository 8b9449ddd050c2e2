package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// defaultMonitor is Swarm's monitor period for a spec that has none.
const defaultMonitor = 5 * time.Second

var (
	// firmUpdate has the fields of UpdateConfig with which Swarm neither undoes nor delays an update. A nil field is
	// omitted. With start-first, two tasks would share their data, or the limit per node would block the new one.
	firmUpdate = map[string]any{"FailureAction": "continue", "Order": "stop-first", "Delay": nil, "Monitor": nil}
	// firmDefault replaces a missing UpdateConfig. It has all fields that dockerd would add.
	firmDefault = map[string]any{
		"FailureAction": "continue", "Order": "stop-first", "Parallelism": json.Number("1"), "MaxFailureRatio": json.Number("0"),
	}
)

// overrideUpdateSettings applies firmUpdate to a spec, and keeps the earlier values in a label.
func overrideUpdateSettings(spec map[string]any, labels map[string]string) {
	section, exists := spec["UpdateConfig"].(map[string]any)
	if !exists {
		spec["UpdateConfig"] = maps.Clone(firmDefault)
		labels[workload.UpdateConfigLabel] = "null"
		return
	}
	number, _ := section["Monitor"].(json.Number)
	monitor, _ := number.Int64() // 0 if it is omitted
	kept := map[string]any{}
	for field, value := range firmUpdate {
		if field != "Monitor" || time.Duration(monitor) > defaultMonitor {
			kept[field] = section[field]
			setField(section, field, value)
		}
	}
	text, _ := json.Marshal(kept) // it came from JSON
	labels[workload.UpdateConfigLabel] = string(text)
}

// restoreUpdateSettings undoes overrideUpdateSettings, except in the fields that the operator has changed meanwhile.
func restoreUpdateSettings(spec map[string]any, labels map[string]string) error {
	text, isOverridden := labels[workload.UpdateConfigLabel]
	delete(labels, workload.UpdateConfigLabel)
	section, exists := spec["UpdateConfig"].(map[string]any)
	if !isOverridden || !exists {
		return nil
	}
	kept, err := decodeObject(text)
	if err != nil {
		return fmt.Errorf("label %s: %w", workload.UpdateConfigLabel, err)
	}
	if kept == nil && reflect.DeepEqual(section, firmDefault) {
		spec["UpdateConfig"] = nil
		return nil
	}
	if kept == nil {
		kept = map[string]any{"FailureAction": "pause"} // Swarm's default
	}
	for field, value := range kept {
		if section[field] == firmUpdate[field] {
			setField(section, field, value)
		}
	}
	return nil
}

// withOwnUpdateSettings returns a spec without the override, as a JSON object.
func withOwnUpdateSettings(s swarm.ServiceSpec) (map[string]any, error) {
	text, _ := json.Marshal(s) // a type of the API
	spec, err := decodeObject(string(text))
	if err != nil {
		return nil, err
	}
	labels := maps.Clone(s.Labels)
	spec["Labels"] = labels
	return spec, restoreUpdateSettings(spec, labels)
}

// decodeObject keeps all digits of the numbers.
func decodeObject(text string) (object map[string]any, err error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&object)
	return object, err
}

func setField(section map[string]any, field string, value any) {
	section[field] = value
	if value == nil {
		delete(section, field)
	}
}

// needsFirmUpdate reports whether an edit overrides the update settings. They have no effect on a job.
func needsFirmUpdate(before, after workload.Service) bool {
	_, held := after.Hold()
	changesTasks := before.Image != after.Image || before.Restarts != after.Restarts || !slices.Equal(before.Constraints, after.Constraints)
	return held || (changesTasks && !after.Job)
}

// replacementTimeout applies to a service with several replicas, which Swarm replaces one by one.
const replacementTimeout = 10 * time.Second

// awaitReplacement waits until no task waits for a node with constraints that s no longer has. A paused update would
// leave such a task pending forever, whereas Swarm replaces a failing task even without an update.
func (c *Client) awaitReplacement(ctx context.Context, s workload.Service) {
	ctx, cancel := context.WithTimeout(ctx, replacementTimeout)
	defer cancel()
	filters := make(client.Filters).Add("service", s.ID).Add("desired-state", "running", "ready")
	_ = await.Until(ctx, 100*time.Millisecond, func() (bool, error) { // the update then continues with the service's own settings
		tasks, err := c.api.TaskList(ctx, client.TaskListOptions{Filters: filters})
		return !slices.ContainsFunc(tasks.Items, func(t swarm.Task) bool {
			return t.NodeID == "" && !slices.Equal(cmp.Or(t.Spec.Placement, &swarm.Placement{}).Constraints, s.Constraints)
		}), err
	})
}
