package recover

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// damageMiddle flips a bit in the log; a tenth of the log follows it.
func damageMiddle(t *testing.T, s *fixture.Swarm) {
	t.Helper()
	name := onlySegment(t, s)
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	flipBit(t, name, int64(len(bytes.TrimRight(data, "\x00"))*9/10))
}

func onlySegment(t *testing.T, s *fixture.Swarm) string {
	t.Helper()
	segments, err := filepath.Glob(filepath.Join(s.Dir, "raft/wal-v3-encrypted/*.wal"))
	if err != nil || len(segments) != 1 {
		t.Fatalf("segments %v, %v", segments, err)
	}
	return segments[0]
}

func flipBit(t *testing.T, path string, at int64) {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	data[at] ^= 1
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

// A log that is damaged in the middle is reported with the loss. It is rebuilt from the
// part before the damage only on request.
func TestDamagedLog(t *testing.T) {
	s := newFakeSwarm(t, fixture.Autolock)
	intact := fixture.Copy(t, fixture.Autolock)
	whole := verifiedDirOf(t, intact.Dir, intact.Key)
	damageMiddle(t, s.swarm)
	o := s.options(t.TempDir(), PlanOptions{})
	e, err := Gather(t.Context(), o.Gather)
	require.NoError(t, err)
	if d := e.Damage; d == nil || d.Index != whole.Log.LastIndex() || d.Lost != d.Index-e.Contents.Index || d.Lost < 5 {
		t.Fatalf("%+v, log to %d", d, e.Contents.Index)
	}
	before, err := whole.Log.State(raftlog.StateOptions{Through: e.Contents.Index})
	require.NoError(t, err)
	if _, err = NewPlan(e, PlanOptions{}); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), fmt.Sprintf("at least %d", e.Damage.Lost)) {
		t.Errorf("without a confirmation: %v", err)
	}
	if _, err = NewPlan(e, PlanOptions{AcceptLoss: true, Method: ForceNewCluster}); err == nil {
		t.Error("force-new-cluster on a damaged log is not refused")
	}
	p, err := NewPlan(e, PlanOptions{AcceptLoss: true})
	if err != nil || p.Method != Rebuild || !strings.Contains(p.Steps[1].Text, "LOST: at least ") {
		t.Fatalf("%+v, %v", p, err)
	}
	r := newRun(RunOptions{Gather: o.Gather}, &Journal{Plan: *p})
	dst := filepath.Join(t.TempDir(), "new")
	require.NoError(t, r.dir.prepareDir(s.swarm.Dir, dst))
	rebuilt := verifiedDirOf(t, dst, s.swarm.Key)
	if changes := raftlog.Diff(before, rebuilt.State); len(changes) != 1 || changes[0].Object().Kind != raftlog.KindCluster {
		t.Errorf("only the label of the timeline may differ: %v", changes)
	}
	if rebuilt.Contents.Index <= whole.Log.LastIndex() || rebuilt.Contents.Term < whole.Log.LastTerm() {
		t.Errorf("the new log is at %d, the old one was at %d", rebuilt.Contents.Index, whole.Log.LastIndex())
	}
}

// A log whose beginning is damaged cannot be read.
func TestDamagedFromTheStart(t *testing.T) {
	s := fixture.Copy(t, fixture.Plain)
	flipBit(t, onlySegment(t, s), 30)
	_, _, err := verifySurvivor(s.Dir, s.Key)
	if damage := (*raftlog.DamageError)(nil); !errors.As(err, &damage) {
		t.Errorf("got %v", err)
	}
}

// A copy without the tail can be started too: the torn record is gone.
func TestDiscardedTailOfATornLog(t *testing.T) {
	s := fixture.Copy(t, fixture.Autolock)
	require.NoError(t, cutLog(&fakeSwarm{swarm: s}))
	dst := prepared(t, s, PlanOptions{Method: ForceNewCluster, DiscardTail: true})
	p, err := snapshot.VerifyDir(os.DirFS(dst), s.Key)
	if err != nil || p.Log.Torn() != nil {
		t.Errorf("%+v, %v", p, err)
	}
}
