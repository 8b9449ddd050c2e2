package workload

import (
	"slices"
	"testing"
)

func TestReplaceNodeID(t *testing.T) {
	s := Service{Constraints: []string{"node.id==old", " Node.ID != OLD ", "node.id==older", "node.labels.id==old"}}
	s.ReplaceNodeID("old", "new")
	if want := []string{"node.id==new", "node.id!=new", "node.id==older", "node.labels.id==old"}; !slices.Equal(s.Constraints, want) {
		t.Errorf("%q, want %q", s.Constraints, want)
	}
}
