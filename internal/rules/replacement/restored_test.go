package replacement

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The worker "lost" was last seen at 10:00, and the node "next" has its place.
func TestRestoredOn(t *testing.T) {
	data := workload.Data{Kind: workload.Volume, Source: "notes"}
	hostnames := map[string]string{"next": "w2", "other": "m2"}
	for name, c := range map[string]struct {
		on, from string
		at       int
		want     string
	}{
		"on the successor":                     {"next", "", 11, "w2"},
		"a service that may run anywhere":      {"other", "lost", 11, "m2"},
		"another replica of a global service":  {"other", "third", 11, ""},
		"a service that has returned since":    {"other", "lost", 9, ""},
		"on a node that was removed since":     {"gone", "lost", 11, ""},
		"files that were only verified nearby": {"other", "", 11, ""},
	} {
		notes := []workload.RestoredMount{{Placed: workload.Placed{Service: "notes", NodeID: c.on}, Data: data, From: c.from, At: hour(c.at)}}
		v := Verdict{Lost: hour(10), Removal: Removal{Restored: FindRestored(notes, "lost", "next", hostnames)}}
		if got := v.RestoredOn(data); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if got := v.RestoredOn(workload.Data{Kind: workload.Volume, Source: "cache"}); got != "" {
			t.Errorf("%s: another volume is on %q", name, got)
		}
		v.Lost = time.Time{}
		if got := v.RestoredOn(data); got != "" {
			t.Errorf("%s: without the time of the loss, got %q", name, got)
		}
	}
}
