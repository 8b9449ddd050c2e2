package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Another token than that of the plan: the plan of an undelete is its own.
func TestHintOfUndeleteWithAnotherToken(t *testing.T) {
	o := undeleteOptions{token: "aaaaaaaaaa"}
	o.dir, o.format = fixture.Copy(t, fixture.Plain).Dir, "table"
	s := &terminal.Streams{Out: io.Discard, Err: io.Discard}
	state, err := o.state(t.Context(), s, config.Default())
	require.NoError(t, err)
	cluster, err := state.Cluster()
	require.NoError(t, err)
	err = o.undelete(t.Context(), s, recovery.UndeleteOptions{
		State: state, Living: emptySwarm{id: cluster.ID}, Select: recovery.Selection{AllMissing: true},
	})
	if code := exitCode(err); code != exitRefused || !strings.Contains(hint(err), "without --confirm") {
		t.Errorf("exit %d, hint %q: %v", code, hint(err), err)
	}
}

// emptySwarm has nothing but its id.
type emptySwarm struct {
	recovery.UndeleteTarget
	id string
}

func (s emptySwarm) ClusterID(context.Context) (string, error) { return s.id, nil }

func (emptySwarm) List(context.Context, raftlog.Kind) ([]recovery.TargetObject, error) {
	return nil, nil
}

func (emptySwarm) Unsaid(api.StoreObject) ([]string, error) { return nil, nil }

// While the manager of the snapshot is there, to give its log up is no way.
func TestHintOfALivingManagerOfTheSnapshot(t *testing.T) {
	refused := fmt.Errorf("m1 runs: %w", recovery.ErrRevivable)
	e := &recovery.Evidence{Snapshot: &recovery.Fetched{Manager: recovery.Peer{Alive: true}}}
	err := hintedRefusal(e, refused)
	if got, code := hint(err), exitCode(err); got != "recover on that manager, without --snapshot" || code != exitRefused {
		t.Errorf("exit %d, hint %q", code, got)
	}
	e.Snapshot.Manager.Alive = false
	if got := hint(hintedRefusal(e, refused)); !strings.Contains(got, "--fenced") {
		t.Errorf("another one is there: hint %q", got)
	}
}

// What a hint names can be done as it stands, and also without a leader.
func TestHintsThatLeadOn(t *testing.T) {
	for err, want := range map[error]string{
		unlock.ErrLocked:    "`swarmdr runbook unlock-key-lost`",
		unlock.ErrWrongKey:  "`swarmdr runbook unlock-key-lost`",
		keyring.ErrNotSaved: "docker swarm unlock-key -q",
		recovery.ErrUndoing: "`swarmdr recover status`",
	} {
		if got := hint(err); !strings.Contains(got, want) {
			t.Errorf("%v: hint %q", err, got)
		}
	}
}

// A manager that is stuck twice is told of as that, and not as one that is late.
func TestHintOfAStuckManager(t *testing.T) {
	err := fmt.Errorf("m2: %w: its own log holds no write of the last 1m30s", recovery.ErrStuck)
	if got, code := hint(err), exitCode(err); !strings.Contains(got, "joins it once more") || code != exitFailed {
		t.Errorf("exit %d, hint %q", code, got)
	}
}
