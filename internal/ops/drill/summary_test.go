package drill

import (
	"slices"
	"testing"
)

func TestRemarksAgreeWithTheirSubjects(t *testing.T) {
	var s section
	s.remarks("warning", []remark{
		{"queue", "at risk", "its image has no backup"},
		{"migrate", "not tested", "it is a job"},
		{"web", "at risk", "its image has no backup"},
		{"queue", "", "it has restarted"},
		{"web", "", "it has restarted"},
	})
	want := []Row{
		{"warning", "Services queue and web are at risk, each because its image has no backup."},
		{"warning", "Service migrate is not tested, because it is a job."},
		{"warning", "For each of queue and web: it has restarted"},
	}
	if !slices.Equal(s.rows, want) {
		t.Errorf("got %q, want %q", s.rows, want)
	}
}
