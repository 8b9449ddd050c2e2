package setup

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestStoreNotes(t *testing.T) {
	var report snapshot.Report
	report.WarnHandled("small", "the server ignores If-None-Match", "swarmdr checks the name")
	report.WarnHandled("multipart", "the server ignores If-None-Match", "swarmdr checks the name")
	report.Warn("disk", "the directory is in memory", "use a disk")
	want := []string{
		"the server ignores If-None-Match. No action is needed: swarmdr checks the name",
		"the directory is in memory: use a disk",
	}
	if got := storeNotes(report); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
