package engine_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// A manager whose store shows other changes but not the write is slow. A manager whose store shows
// nothing may be stuck. The test uses a fake, because a real dockerd cannot be put in either state on
// demand.
func TestWitness(t *testing.T) {
	tier.Need(t, tier.Quick)
	const format = `{"Type":%q,"Action":"create","Actor":{"ID":%q},"scope":"swarm"}`
	for _, c := range []struct {
		name, event          string
		seen, moves, hangsUp bool
	}{
		{name: "the write", event: fmt.Sprintf(format, "config", "ours"), seen: true},
		{name: "another write", event: fmt.Sprintf(format, "config", "theirs"), moves: true},
		{name: "another kind", event: fmt.Sprintf(format, "node", "n1"), moves: true},
		{name: "another write, and no more", event: fmt.Sprintf(format, "config", "theirs"), moves: true, hangsUp: true},
		{name: "nothing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := engine.Daemon{Client: serveEngine(t, "1.44", func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprint(w, c.event)
				if err := http.NewResponseController(w).Flush(); err != nil || c.hangsUp {
					return
				}
				<-r.Context().Done()
			})}
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			written := 0
			err := d.Witness(ctx, func(context.Context) (string, error) {
				written++
				if written > 1 {
					cancel(recovery.ErrTimeout)
				}
				return "ours", nil
			})
			if (err == nil) != c.seen || !c.seen && !errors.Is(err, recovery.ErrTimeout) || errors.Is(err, recovery.ErrCatchingUp) != c.moves {
				t.Errorf("%v", err)
			}
		})
	}
}
