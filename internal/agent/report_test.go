package agent

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestReportHasTheProblemsOfTheHost(t *testing.T) {
	r := newRig(t)
	r.cfg.UnlockKeyFile = filepath.Join(r.dir, "key")
	earlier := r.cfg.UnlockKeyFile + ".0123456789ab"
	require.WriteFile(t, earlier, "key")
	a := r.ready()
	want := func(code string, isReported bool) {
		t.Helper()
		all := a.watcher.report().Problems()
		if slices.ContainsFunc(all, func(f quorum.Finding) bool { return f.Code == code }) != isReported {
			t.Errorf("%s: want %v, got %+v", code, isReported, all)
		}
	}
	want(quorum.CodeDataNode, false)
	a.store.latest.Store(&observation{Observed: Observed{ServicesError: "message too large"}})
	want(quorum.CodeDataNode, true)

	want(quorum.CodeKeyOnWorker, false)
	a.watcher.failure = errDemoted
	want(quorum.CodeKeyOnWorker, true)
	require.NoError(t, os.Remove(earlier))
	want(quorum.CodeKeyOnWorker, false)
}
