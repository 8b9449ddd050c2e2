package pitr_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// rig is an autolocked manager with a first snapshot.
type rig struct {
	*deltatest.Writer
	t      *testing.T
	swarm  *swarmgen.Swarm
	reader *pitr.Reader
	latest *snapshot.Manifest
}

func newRig(t *testing.T) *rig {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{Autolock: true})
	r := &rig{Writer: deltatest.New(t, s.Dir), t: t, swarm: s}
	key := r.readKey()
	r.reader = &pitr.Reader{
		Store: r.Store, Identities: r.Identities, ScratchDir: t.TempDir(),
		Key: func(*snapshot.Manifest) (unlock.Key, error) { return key, nil },
	}
	r.latest = r.Backup()
	return r
}

func (r *rig) readKey() unlock.Key {
	var err error
	r.Key, err = unlock.ParseKey(r.swarm.UnlockKey())
	require.NoError(r.t, err)
	return r.Key
}

// write creates a secret and ships it.
func (r *rig) write(name string) delta.Name {
	r.swarm.Secret(name, []byte(name))
	return r.Ship(r.swarm.Index() - 1)
}

// wantSecrets opens a point in time, and checks the directory after etcd has read it too.
func (r *rig) wantSecrets(at delta.PointInTime, want string, broken error) *snapshot.VerifiedDir {
	r.t.Helper()
	o, err := r.reader.Open(r.t.Context(), pitr.Target{Snapshot: r.latest, Latest: true, At: at})
	require.NoError(r.t, err)
	defer o.Close()
	require.NoError(r.t, o.Apply())
	dir := filepath.Join(r.t.TempDir(), "swarm")
	require.NoError(r.t, o.Extract(r.t.Context(), dir))
	p, err := snapshot.VerifyDir(os.DirFS(dir), o.Key)
	require.NoError(r.t, err)
	require.NoError(r.t, p.Matches(o.Manifest))
	require.NoError(r.t, raftlog.Amend(dir, p.NodeKey.DEKs(), p.NodeKey.DEKs(), nil))
	var names []string
	for _, secret := range p.State.OfKind(raftlog.KindSecret) {
		names = append(names, secret.Name)
	}
	slices.Sort(names)
	if got := strings.Join(names, " "); got != want || !errors.Is(o.Break, broken) {
		r.t.Errorf("at %s: %q, %v; want %q, %v", at, got, o.Break, want, broken)
	}
	return p
}

var end = delta.PointInTime{}

func now() delta.PointInTime { return delta.PointInTime{Time: time.Now()} }

func TestEachPointInTime(t *testing.T) {
	r := newRig(t)
	empty := now()
	id := r.swarm.Secret("a", []byte("a"))
	a := r.Ship(r.latest.Contents.Commit)
	beforeRemoval := now()
	r.swarm.RemoveSecret(id)
	r.Ship(a.Last)
	removed := now()
	r.write("b")
	r.swarm.Snapshot(0)
	r.latest = r.Backup()
	r.swarm.Secret("c", make([]byte, 400<<10)) // more than a window of the reader
	r.Ship(r.latest.Contents.Index)
	r.write("d")
	r.wantSecrets(empty, "", nil)
	r.wantSecrets(beforeRemoval, "a", nil)
	r.wantSecrets(removed, "", nil)
	r.wantSecrets(delta.PointInTime{Index: a.Last}, "a", nil)
	r.wantSecrets(now(), "b c d", nil)
	live, err := r.Log().State(raftlog.StateOptions{})
	require.NoError(t, err)
	if changes := raftlog.Diff(live, r.wantSecrets(end, "b c d", nil).State); len(changes) > 0 {
		t.Errorf("differs from the manager: %v", changes)
	}
}

func TestPointInTimeInsideTheSnapshot(t *testing.T) {
	r := newRig(t)
	r.swarm.Secret("a", []byte("a"))
	r.swarm.Secret("b", []byte("b"))
	r.latest = r.Backup()
	a := delta.PointInTime{Index: r.swarm.Index() - 1}
	r.wantSecrets(a, "a", nil)
	r.write("c")
	r.wantSecrets(a, "a", nil)
}

func TestReplacedTailOfTheSnapshot(t *testing.T) {
	r := newRig(t)
	a := r.write("a")
	r.swarm.Uncommitted(func() { r.swarm.Secrets("never", 4) })
	r.Ship(a.Last)
	r.latest = r.Backup()
	r.swarm.Overwrite(a.Last + 1)
	r.Ship(a.Last)
	r.write("b")
	r.wantSecrets(end, "a b", nil)
}

func TestRotatedUnlockKey(t *testing.T) {
	r := newRig(t)
	old := r.Key
	r.swarm.RotateKEK()
	r.readKey()
	r.Ship(r.latest.Contents.Index)
	r.write("a")
	cluster, err := r.wantSecrets(end, "a", nil).State.Cluster()
	require.NoError(t, err)
	if key, err := snapshot.UnlockKey(cluster); err != nil || !key.Equal(old) || old.Equal(r.Key) {
		t.Errorf("the swarm would lock its managers with another key than the one at hand: %v", err)
	}
}

func TestForgedDelta(t *testing.T) {
	r, forger := newRig(t), newRig(t)
	a := r.write("a")
	r.swarm.Secret("forged", []byte("x"))
	forger.Recipients = r.Recipients
	unendorsed, err := delta.NewSealer(a.Cluster, "node", r.Recipients, forger.Signer)
	require.NoError(t, err)
	for _, sealer := range []*delta.Sealer{unendorsed, forger.Sealer(a.Cluster)} {
		name := r.Put(sealer, r.Batch(a.Last))
		r.reader.AnySigner = false
		r.wantSecrets(end, "a", delta.ErrNotEndorsed)
		r.reader.AnySigner = true
		r.wantSecrets(end, "a forged", nil)
		r.Remove(name)
	}
}

func TestGap(t *testing.T) {
	r := newRig(t)
	begin := now()
	r.write("a")
	r.Remove(r.write("b"))
	inGap := now()
	r.write("c")
	r.wantSecrets(end, "a", delta.ErrMissing)
	if _, err := r.reader.Open(t.Context(), pitr.Target{Snapshot: r.latest, Latest: true, At: inGap}); !errors.Is(err, pitr.ErrNotRetained) {
		t.Errorf("a point in time in the gap: %v", err)
	}
	r.latest = r.Backup()
	r.write("d")
	r.wantSecrets(end, "a b c d", nil)

	next, warnings := uint64(1), ""
	require.NoError(t, r.reader.Walk(t.Context(), pitr.History{
		Cluster: r.latest.Name.Cluster(), From: begin, Warn: func(text string) { warnings += text },
		Read: func(log *raftlog.Log, _ string, from, _ uint64) error {
			for e, err := range log.Entries(from) {
				if err != nil || e.Index != next {
					t.Fatalf("entry %d, %v; want %d", e.Index, err, next)
				}
				next++
			}
			return nil
		},
	}))
	if next != r.swarm.Index()+1 || !strings.Contains(warnings, delta.ErrMissing.Error()) {
		t.Errorf("read up to %d of %d, and warned %q", next-1, r.swarm.Index(), warnings)
	}
}
