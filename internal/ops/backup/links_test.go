package backup

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// The agent of m2 reports for a while that it does not reach m3.
func TestCheckLinks(t *testing.T) {
	for _, c := range []struct {
		name, stop string
		brokenFor  time.Duration
		err        error
	}{
		{"the only manager with links to both", "m1", time.Hour, dockerd.ErrUnsafe},
		{"one end of the link", "m3", time.Hour, nil},
		{"an outdated probe", "m1", 15 * time.Second, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begin := time.Now()
				ask := func(context.Context) map[string]health.Local {
					peer := health.Peer{Reach: "reachable"}
					if time.Since(begin) < c.brokenFor {
						peer.Reach = "unreachable"
					}
					return map[string]health.Local{"m2": {Peers: map[string]health.Peer{"m3": peer}}}
				}
				wantError(t, checkLinks(t.Context(), newFakeSwarm("m1* m2 m3"), ask, c.stop), c.err)
			})
		})
	}
}

// m2 comes first and may be stopped, but the run could not continue after it.
func TestRefusesBeforeTheFirstStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1* m2 m3")
		f.set("m2", func(v *quorum.Voter) { v.State = "down" })
		_, err := f.roll(t, f.options())
		wantError(t, err, ErrUnsafe)
		if len(f.asked) > 0 {
			t.Errorf("refused, but asked %v", f.asked)
		}
	})
}
