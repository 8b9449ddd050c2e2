package web

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// Changes from an earlier check must not be shown as current.
func TestOldChanges(t *testing.T) {
	r := &health.Report{At: time.Now(), Changes: []health.Change{{Index: 7, Text: "service web was made"}}}
	if v := show(r, r.At); v.Old != nil {
		t.Errorf("%+v", v.Old)
	}
	r.ChangesError, r.ChangesAt = "the node key is locked", r.At.Add(-3*time.Hour)
	v := show(r, r.At)
	if len(v.Old) != 2 || !strings.Contains(v.Old[1].When.Ago, "3 h") || v.Old[0].Grade != warning || !strings.Contains(v.Old[0].Text, r.ChangesError) || len(v.Changes.Rows) != 1 {
		t.Errorf("%+v", v.Old)
	}
}
