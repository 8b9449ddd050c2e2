package cli

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The hint for a wrong token must refer to undelete's own plan.
func TestHintOfUndeleteWithAnotherToken(t *testing.T) {
	log, err := host.New(config.Default(), host.Options{}).OpenLog(t.Context(), host.Source{Dir: fixture.Copy(t, fixture.Plain).Dir})
	require.NoError(t, err)
	state, err := log.State(raftlog.StateOptions{})
	require.NoError(t, err)
	cluster, err := state.Cluster()
	require.NoError(t, err)
	_, err = recovery.RunUndelete(t.Context(), "aaaaaaaaaa", recovery.UndeleteOptions{
		State: state, Living: emptySwarm{id: cluster.ID}, Select: recovery.Selection{AllMissing: true},
	}, func(string) {})
	err = withUndeleteHint(err)
	if code := exitCode(err); code != exitRefused || !strings.Contains(hint(err), "without --confirm") {
		t.Errorf("exit %d, hint %q: %v", code, hint(err), err)
	}
}

// emptySwarm has only an ID.
type emptySwarm struct {
	recovery.UndeleteTarget
	id string
}

func (s emptySwarm) ClusterID(context.Context) (string, error) { return s.id, nil }

func (emptySwarm) List(context.Context, raftlog.Kind) ([]recovery.TargetObject, error) {
	return nil, nil
}

func (emptySwarm) Unsaid(api.StoreObject) ([]string, error) { return nil, nil }

// Discarding the log is no remedy while the snapshot's manager is running.
func TestHintWhenTheSnapshotsManagerIsRunning(t *testing.T) {
	refused := fmt.Errorf("m1 runs: %w", recovery.ErrRevivable)
	err := errors.Join(refused, restore.ErrManagerAlive)
	if got, code := hint(err), exitCode(err); got != "recover on that manager, without --snapshot" || code != exitRefused {
		t.Errorf("exit %d, hint %q", code, got)
	}
	if got := hint(refused); !strings.Contains(got, "--fenced") {
		t.Errorf("another one is there: hint %q", got)
	}
}

// TestHintTable checks that each entry's error gets that entry's exit code and hint, even if it is
// wrapped. It fails if an earlier entry shadows a later one.
func TestHintTable(t *testing.T) {
	for _, a := range hints() {
		err := fmt.Errorf("m1: %w", a.err)
		if got, code := hintFor(true, err), exitCode(err); got != a.hint || code != a.code {
			t.Errorf("%v: exit code %d and hint %q, want %d and %q", a.err, code, got, a.code, a.hint)
		}
	}
}

// TestFlagsOfHintsExist checks the flags that a hint names without their command.
func TestFlagsOfHintsExist(t *testing.T) {
	flags, dockerCommand := map[string]bool{}, regexp.MustCompile("`docker [^`]+`")
	for _, c := range commands(testTree(t)) {
		c.Flags().VisitAll(func(f *pflag.Flag) { flags[f.Name] = true })
	}
	for _, a := range hints() {
		for _, m := range regexp.MustCompile(`--([a-z-]+)`).FindAllStringSubmatch(dockerCommand.ReplaceAllString(a.hint, ""), -1) {
			if !flags[m[1]] && !flags[m[1]+"-last"] { // "--keep flags"
				t.Errorf("%v: no command has %s", a.err, m[0])
			}
		}
	}
}

func TestHintOfFailedRelease(t *testing.T) {
	const remedy = "Start dockerd on w1."
	err := fmt.Errorf("restore: %w", &recovery.ReleaseError{Reason: "w1 is down.", Remedy: remedy})
	if got, code := hint(err), exitCode(err); got != remedy || code != exitAtRisk {
		t.Errorf("exit %d, hint %q", code, got)
	}
}

// A swarm with two managers gets advice about its voters, and is healthy too.
func TestHealthySwarmLeadsToTheOtherLosses(t *testing.T) {
	for _, err := range []error{recovery.ErrNothingToDo, errors.Join(recovery.ErrNothingToDo, recovery.ErrVotersNeedAttention)} {
		for _, command := range []string{
			"swarmdr volume restore", "swarmdr runbook data-lost", "docker service logs SERVICE", "docker service rollback SERVICE",
			"swarmdr runbook accidental-removal",
		} {
			if !strings.Contains(hint(err), "`"+command+"`") || exitCode(err) != exitRefused {
				t.Errorf("exit %d, and the hint %q should name %s", exitCode(err), hint(err), command)
			}
		}
	}
}

func TestHintOfRestoreIntoUnknownService(t *testing.T) {
	o := volumeRestoreOptions{}
	err := host.UnknownServiceError{Err: usagef("no service db"), Name: "db", Known: []string{"shop_db"}}
	if got := hint(o.withTargetHint(err)); !strings.HasPrefix(got, "did you mean shop_db?") || !strings.Contains(got, "accidental-removal") {
		t.Errorf("in place: hint %q", got)
	}

	o.restore.IntoService = "db"
	if got := hint(o.withTargetHint(err)); strings.Contains(got, "shop_db") || !strings.Contains(got, "--into-service") {
		t.Errorf("into another service: hint %q", got)
	}
}
