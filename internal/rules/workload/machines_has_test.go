package workload

import "testing"

func TestMachineNeedsEvidence(t *testing.T) {
	m := Machines{Timeline: "first", ByNode: map[string]string{"m1": "a"}}
	for name, c := range map[string]struct {
		timeline, node, machine string
		want                    bool
	}{
		"the same":        {"first", "m1", "a", true},
		"a copy":          {"first", "m1", "b", false},
		"recovered since": {"second", "m1", "a", false},
		"unknown":         {"first", "m2", "", false},
	} {
		if got := m.Has(c.timeline, c.node, c.machine); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
