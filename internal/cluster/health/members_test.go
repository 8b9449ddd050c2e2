package health_test

import (
	"context"
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The log is read again only after it has grown.
func TestMemberReader(t *testing.T) {
	s, reads := fixture.Copy(t, fixture.Plain), 0
	r := health.MemberReader{Key: func(context.Context) (unlock.Key, error) { reads++; return s.Key, nil }}
	wantReads := func(want int) {
		t.Helper()
		if m, err := r.Read(t.Context(), s.Dir); err != nil || len(m.Voters) == 0 || reads != want {
			t.Errorf("%+v, %v after %d reads, want %d", m, err, reads, want)
		}
	}
	wantReads(1)
	wantReads(1)
	node, err := snapshot.OpenNodeKey(os.DirFS(s.Dir), s.Key)
	require.NoError(t, err)
	require.NoError(t, raftlog.Amend(s.Dir, node.DEKs(), node.DEKs(), nil))
	wantReads(2)
	require.NoError(t, os.RemoveAll(s.Dir))
	if _, err := r.Read(t.Context(), s.Dir); err == nil {
		t.Error("no error without a log")
	}
}
