package workload

import (
	"testing"
	"time"
)

func TestEarlyAuditKeepsLaterNotes(t *testing.T) {
	begun := time.Unix(1000, 0)
	data := Data{Volume, "db"}
	nodeIDs := map[string]string{"old": "new"}
	early := EarlyAudit{
		At:       begun,
		Verified: []RestoredMount{{Placed: Placed{"copy", "old"}, Data: data}, {Placed: Placed{"late", "not joined"}, Data: data}},
		Open:     []OpenMount{{Placed: Placed{"stale", "old"}, Data: data}},
	}

	var runs Runs
	runs.AddEarlyAudit(early, nodeIDs, begun.Add(time.Minute))
	if len(runs.RestoredMounts) != 1 || runs.RestoredMounts[0].Placed != (Placed{"copy", "new"}) || len(runs.OpenMounts) != 1 {
		t.Fatalf("the first run has noted %+v", runs)
	}

	runs.AddRestoredMount(RestoredMount{Placed: Placed{"stale", "new"}, Data: data, At: begun.Add(2 * time.Minute)})
	runs.AddOpenMount(OpenMount{Placed: Placed{"copy", "new"}, Data: data, At: begun.Add(2 * time.Minute)})
	runs.AddEarlyAudit(early, nodeIDs, begun.Add(3*time.Minute))
	if len(runs.OpenMounts) != 1 || runs.OpenMounts[0].Service != "copy" {
		t.Errorf("a repeated run has replaced later notes: %+v", runs)
	}
}
