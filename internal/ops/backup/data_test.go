package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestDataScenarios runs testdata/*.txt on the managers m1, m2 and m3 (the leader). A line is
// one of
//
//	service NAME KIND NODE...   see fakeSwarm.deploy
//	unreadable                  listing the services fails
//	unlisted                    the swarm lists no nodes
//	during NODE LINE            LINE happens while a roll backs up that manager
//	agent-falls-back NODE       that node's agent finds a risk that the roll did not
//	backup POLICY...            backs up m1; a policy is fallback or allow
//	roll POLICY...
func TestDataScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T, input string) string {
		w := &dataWorld{fakeSwarm: newFakeSwarm("m1 m2 m3*")}
		synctest.Test(t, func(t *testing.T) {
			for line := range strings.Lines(input) {
				w.do(t, strings.Fields(line))
			}
		})
		return strings.Join(w.lines, "\n")
	})
}

type dataWorld struct {
	*fakeSwarm
	lines []string
}

func (w *dataWorld) printf(format string, args ...any) {
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
}

func (w *dataWorld) warn(text string) { w.printf("  warning: %s", text) }

func (w *dataWorld) do(t *testing.T, words []string) {
	policy := DataPolicy{HotFallback: slices.Contains(words, "fallback"), AllowDataMove: slices.Contains(words, "allow")}
	switch words[0] {
	case "service":
		w.deploy(words[1], words[2], words[3:]...)
	case "unreadable":
		w.servicesErr = errFault
	case "unlisted":
		w.workloads.Nodes = nil
	case "during":
		w.backup[words[1]] = func(context.Context) (rpc.BackupResult, error) {
			w.do(t, words[2:])
			return rpc.BackupResult{}, nil
		}
	case "agent-falls-back":
		w.backup[words[1]] = func(context.Context) (rpc.BackupResult, error) {
			return rpc.BackupResult{HotReason: "the agent's reason"}, nil
		}
	case "backup":
		w.printf("%s:", strings.Join(words, " "))
		w.backUp(t, policy)
	case "roll":
		w.printf("%s:", strings.Join(words, " "))
		w.backUpAll(t, policy)
	default:
		t.Fatalf("unknown line %q", words)
	}
}

// newRun returns a cold backup of m1 that has tried to take the lease.
func (w *dataWorld) newRun(t *testing.T, policy DataPolicy) *run {
	b := newColdBackup(t, w.fakeSwarm, 0)
	wantError(t, b.begin(t.Context()), nil)
	return &run{
		preflight:     func(context.Context) error { return nil },
		BackupOptions: snapshot.BackupOptions{Mode: snapshot.Cold, Hostname: "m1"},
		leased:        b.leasedEngine, nodeID: "m1", policy: policy, warn: w.warn,
		askAgents: func(context.Context) map[string]health.Local { return nil },
	}
}

func (w *dataWorld) backUp(t *testing.T, policy DataPolicy) {
	r := w.newRun(t, policy)
	defer r.leased.release(t.Context())
	switch err := r.chooseMode(t.Context()); {
	case err != nil:
		w.printRefusal(t, err)
		return
	case r.Mode == snapshot.Cold:
		wantError(t, r.checkStop(t.Context(), "m1"), nil)
	default:
		wantOwner(t, w.fakeSwarm, "")
	}
	w.printf("  %s", r.Mode)
}

func (w *dataWorld) backUpAll(t *testing.T, policy DataPolicy) {
	o := w.options()
	o.DataPolicy, o.Warn, w.requests = policy, w.warn, nil
	result, err := w.roll(t, o)
	for i, request := range w.requests {
		m := result.Managers[i]
		w.printf("  %s: %s, asked for %s", m.Hostname, m.Mode, request.Mode)
		if sent := (DataPolicy{request.HotFallback, request.AllowDataMove}); request.Mode == "cold" && sent != policy {
			t.Errorf("%s was sent %+v", m.Hostname, sent)
		}
	}
	if err != nil {
		w.printRefusal(t, err)
	}
}

func (w *dataWorld) printRefusal(t *testing.T, err error) {
	wantError(t, err, ErrDataMove)
	w.printf("  refused: %s", strings.ReplaceAll(err.Error(), "\n", "\n    "))
}

func TestSecondStopChecksTheServicesAgain(t *testing.T) {
	for policy, want := range map[DataPolicy]error{{}: ErrDataMove, {HotFallback: true}: ErrDataMove, {AllowDataMove: true}: nil} {
		w := &dataWorld{fakeSwarm: newFakeSwarm("m1 m2 m3*")}
		r, ctx := w.newRun(t, policy), t.Context()
		wantError(t, errors.Join(r.chooseMode(ctx), r.checkStop(ctx, "m1"), r.checkStop(ctx, "m1")), nil)
		w.deploy("db", "volume", "m1")
		wantError(t, r.checkStop(ctx, "m1"), want)
		if len(w.lines) != 1 || !strings.Contains(w.lines[0], "service db") {
			t.Errorf("%+v: warnings %q", policy, w.lines)
		}
	}
}

// Without a leader, the backup is refused to protect the quorum, and does not fall back to hot mode.
func TestNoLeaderIsNoReasonForAHotBackup(t *testing.T) {
	w := &dataWorld{fakeSwarm: newFakeSwarm("m1 m2 m3")}
	w.view, w.servicesErr = func() error { return engine.ErrNoLeader }, engine.ErrNoLeader
	r := w.newRun(t, DataPolicy{HotFallback: true})
	wantError(t, r.chooseMode(t.Context()), nil)
	wantError(t, r.checkStop(t.Context(), "m1"), dockerd.ErrUnsafe)
	if r.Mode != snapshot.Cold || len(w.lines) > 0 {
		t.Errorf("mode %s, warnings %q", r.Mode, w.lines)
	}
}
