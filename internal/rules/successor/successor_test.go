package successor

import "testing"

func TestFind(t *testing.T) {
	old := Node{ID: "old", Hostname: "w1", Address: "10.0.0.1"}
	namesake := Node{ID: "namesake", Hostname: "w1", Address: "10.0.0.2", Ready: true}
	rejoined := Node{ID: "rejoined", Hostname: "w1", Address: "10.0.0.1", Ready: true}
	stale := Node{ID: "stale", Hostname: "w1", Address: "10.0.0.1", Labels: map[string]string{Label("old"): "w1"}}
	replacement := Node{ID: "replacement", Hostname: "w2", Ready: true, Labels: map[string]string{Label("old"): "w1"}}
	ofAnother := Node{ID: "of another", Hostname: "w3", Ready: true, Labels: map[string]string{Label("older"): "w1"}}
	for name, c := range map[string]struct {
		nodes  []Node
		needed Evidence
		want   string
	}{
		"the node itself":              {[]Node{old}, Any, ""},
		"a name":                       {[]Node{old, namesake}, Any, "namesake"},
		"a name is not the host":       {[]Node{namesake, stale}, SameHost, ""},
		"an address beats a name":      {[]Node{namesake, rejoined}, Any, "rejoined"},
		"a label beats an address":     {[]Node{rejoined, replacement}, Any, "replacement"},
		"a ready node beats a label":   {[]Node{stale, namesake}, Any, "namesake"},
		"a label for the name":         {[]Node{ofAnother}, Any, "of another"},
		"that is no label for this ID": {[]Node{ofAnother, rejoined}, Labeled, ""},
	} {
		if got, evidence := Find(old, c.nodes, c.needed); got.ID != c.want || (evidence != 0) != (c.want != "") {
			t.Errorf("%s: got %q with the evidence %b, want %q", name, got.ID, evidence, c.want)
		}
	}
}
