package wire_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog/internal/wire"
)

// Each call of marshal writes the maps in a different order.
func TestMergeGivesTheChangedMessage(t *testing.T) {
	for _, s := range samples() {
		for seed := range some(100) {
			before, after := s.empty(), s.empty()
			newFiller(seed, 70).fill(before)
			newFiller(seed+1000, 70).fill(after)
			raw := marshal(t, before)
			if same := s.shape.Merge(raw, marshal(t, before), marshal(t, before)); !bytes.Equal(same, raw) {
				t.Fatalf("%s, seed %d: other bytes without a change", s.name, seed)
			}
			got, want := s.empty(), s.empty()
			require.NoError(t, got.Unmarshal(s.shape.Merge(raw, marshal(t, before), marshal(t, after))))
			require.NoError(t, want.Unmarshal(marshal(t, after)))
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%s, seed %d: got\n%v\nwant\n%v", s.name, seed, got, want)
			}
		}
	}
}

func TestMergeKeepsNewerFields(t *testing.T) {
	many := map[string]string{"a": "1", "b": "2", "c": "3", "d": "4", "e": "5"}
	before := serviceWith(&api.ContainerSpec{Image: "old", Labels: many, Mounts: []api.Mount{{
		VolumeOptions: &api.Mount_VolumeOptions{Labels: many, DriverConfig: &api.Driver{Options: many}},
	}}})
	before.Spec.Task.Placement = &api.Placement{Constraints: []string{"node.role==worker"}}
	after := before.Copy()
	after.Spec.Annotations.Labels = many
	after.Spec.Task.GetContainer().Image = "new"
	after.Spec.Task.Placement.Constraints = nil
	newer := append(uvarint(999<<3|2), "\x05newer"...)
	for name, path := range map[string][]int{
		"service": {}, "spec": {3}, "annotations": {3, 1}, "task": {3, 2}, "container": {3, 2, 1},
		"placement, which becomes empty": {3, 2, 5}, "mount": {3, 2, 1, 8}, "volume options": {3, 2, 1, 8, 6},
	} {
		for range 20 {
			merged := wire.Type("Service").Merge(appendAtPath(t, marshal(t, before), newer, path), marshal(t, before), marshal(t, after))
			if got := wire.Bytes(merged, append(path, 999)...); string(got) != "newer" {
				t.Fatalf("the field in the %s is %q", name, got)
			}
			var got api.Service
			require.NoError(t, got.Unmarshal(merged))
			if !reflect.DeepEqual(&got, after) {
				t.Fatalf("with a field in the %s: %v", name, &got)
			}
		}
	}
}
