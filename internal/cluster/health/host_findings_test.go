package health

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

func TestFindUnfinished(t *testing.T) {
	dir := t.TempDir()
	want := func(state string, n int) {
		t.Helper()
		r := Report{Local: Local{Causes: FindUnfinished("m1", dir)}}
		if all := r.Problems(); len(all) != n {
			t.Errorf("%s: %+v", state, all)
		}
	}
	want("no journal", 0)
	require.WriteFile(t, dir+"/recover.json", "{")
	want("damaged", 1)
	require.WriteFile(t, dir+"/recover.json", `{"finished": "2026-01-01T00:00:00Z"}`)
	want("finished", 0)
	require.WriteFile(t, dir+"/recover.json", "{}")
	want("stopped", 1)
	lock, err := durable.Lock(t.Context(), dir+"/recover.lock")
	require.NoError(t, err)
	defer lock.Close()
	want("running", 0)
}
