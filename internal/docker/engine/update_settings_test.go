package engine_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// specsSent returns the spec of each update that the edits cause.
func specsSent(t *testing.T, spec string, edits ...func(*workload.Service)) (specs []string) {
	d, updates := serveService(t, spec)
	for _, edit := range edits {
		require.NoError(t, d.EditService(t.Context(), "db", edit))
	}
	for _, update := range updates() {
		_, sent, _ := strings.Cut(update, " ")
		specs = append(specs, sent)
	}
	return specs
}

func TestUpdateSettingsReturnAsTheyWere(t *testing.T) {
	keep := func(*workload.Service) {}
	hold := workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "s1"}}.Apply
	stopFirst := func(s *workload.Service) { s.StopsFirst = true }
	unpin := func(s *workload.Service) {
		s.Constraints = nil
		s.StopsFirst = false
	}
	release := func(s *workload.Service) { delete(s.Labels, workload.HeldLabel) }
	wantFirm := func(specs ...string) {
		t.Helper()
		for _, spec := range specs {
			if !strings.Contains(spec, `"UpdateConfig":{"FailureAction":"continue","MaxFailureRatio":0,"Order":"stop-first","Parallelism":1}`) {
				t.Errorf("Swarm may undo or delay %s", spec)
			}
		}
	}
	for _, settings := range []string{
		`null`,
		`{"FailureAction":"pause","MaxFailureRatio":0,"Order":"stop-first","Parallelism":1}`,
		`{"Delay":9007199254740993,"FailureAction":"rollback","MaxFailureRatio":0,"Monitor":600000000000,"Order":"start-first","Parallelism":1}`,
	} {
		original := specsSent(t, `{"UpdateConfig":`+settings+`,"TaskTemplate":{"ContainerSpec":{"Image":"old"}}}`, keep)[0]
		// Earlier releases override only the order, and a hold in the raft log overrides nothing.
		heldEarlier := strings.Replace(specsSent(t, original, stopFirst)[0], `"Labels":{`, `"Labels":{"swarmdr.held":"{\"node_label\":\"swarmdr.data.s1\"}",`, 1)
		for _, sent := range [][]string{specsSent(t, original, hold, stopFirst, unpin, release), specsSent(t, heldEarlier, keep, keep, unpin, release)} {
			wantFirm(sent[:3]...)
			if sent[3] != original {
				t.Errorf("the release leaves %s, want %s", sent[3], original)
			}
		}

		changed := strings.Replace(specsSent(t, original, hold)[0], `"continue"`, `"rollback"`, 1)
		if got := specsSent(t, changed, unpin, release)[1]; !strings.Contains(got, `"FailureAction":"rollback"`) {
			t.Errorf("the operator's change is lost: %s", got)
		}

		switched := specsSent(t, original, func(s *workload.Service) { s.Image = "new" })
		wantFirm(switched[0])
		want := strings.Replace(original, `"old"`, `"new"`, 1)
		for name, sent := range map[string][]string{"at once": switched[1:], "after a kill": specsSent(t, switched[0], keep)} {
			if len(sent) != 2 || sent[0] != want || sent[1] != want {
				t.Errorf("%s: the previous and the current spec are %q, want %s", name, sent, want)
			}
		}
	}
}
