package logview

import (
	"testing"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

func TestFilterHidesWriteBarriers(t *testing.T) {
	e := &raftlog.Entry{Actions: []raftlog.Action{
		{Op: raftlog.Remove, Object: raftlog.Object{Kind: "config", Name: "swarmdr-mark-abc"}},
		{Op: raftlog.Remove, Object: raftlog.Object{Kind: "config", Name: "site"}},
	}}
	for f, want := range map[*Filter]int{
		{HidesBarriers: true, Op: raftlog.Remove}: 1,
		{HidesBarriers: true, Name: "*"}:          2,
		{HidesBarriers: true}:                     2,
		{Op: raftlog.Remove}:                      2,
	} {
		if got := f.actions(e); len(got) != want {
			t.Errorf("%+v shows the actions %v, want %d", f, got, want)
		}
	}
}
