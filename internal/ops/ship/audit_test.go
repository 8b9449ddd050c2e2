package ship_test

import (
	"context"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const afterAudit = 90 * time.Second

// unwatched makes the shipper read the log only at the idle interval, so that minutes pass quickly.
func unwatched(o *ship.Options) { o.Watch = func(context.Context, string, chan<- struct{}) {} }

func TestAuditRepairs(t *testing.T) {
	for name, c := range map[string]struct {
		damage    func(*rig)
		snapshots int32
	}{
		"nothing": {func(*rig) {}, 1},
		"emptied store": {func(r *rig) {
			for o, err := range r.dir.List(r.Context(), "") {
				require.NoError(r, err)
				require.NoError(r, r.dir.Delete(r.Context(), o.Name))
			}
		}, 2},
		"removed delta":      {func(r *rig) { require.NoError(r, r.dir.Delete(r.Context(), r.deltas(false)[1].String())) }, 2},
		"removed last delta": {func(r *rig) { require.NoError(r, r.dir.Delete(r.Context(), r.deltas(false)[2].String())) }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
				s := r.start(unwatched)
				for _, prefix := range []string{"a", "b"} {
					r.swarm.Secrets(prefix, 1)
					r.awaitShipped(s)
				}
				c.damage(r)
				time.Sleep(afterAudit)
				h, err := delta.ReadHistory(t.Context(), r.dir, r.swarm.ClusterID(), delta.HistoryOptions{})
				require.NoError(t, err)
				if len(h.Timelines) != 1 || h.Timelines[0].Reach() != r.swarm.Index() || r.snapshots.Load() != c.snapshots {
					t.Errorf("%d snapshots and the timelines %v, want %d and index %d", r.snapshots.Load(), h.Timelines, c.snapshots, r.swarm.Index())
				}
			})
		})
	}
}

func TestNewRecipientGetsSnapshot(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		r.start(unwatched).stop()
		_, recipient, err := snapshot.GenerateIdentity()
		require.NoError(t, err)
		r.options.Recipients, err = snapshot.ParseRecipients([]string{recipient})
		require.NoError(t, err)
		r.start(unwatched)
		time.Sleep(afterAudit)
		if r.snapshots.Load() != 2 {
			t.Errorf("%d snapshots, want 2", r.snapshots.Load())
		}
	})
}

func TestAuditReportsUntrustedSigner(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		_, other, err := snapshot.GenerateSigner("other")
		require.NoError(t, err)
		s := r.start(unwatched, func(o *ship.Options) {
			o.Trusted = func(context.Context) ([]string, error) { return []string{other}, nil }
		})
		time.Sleep(afterAudit)
		if !s.first().Unverified {
			t.Errorf("the status is %+v", s.first())
		}
	})
}

func TestAuditReportsRival(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		touched := make(chan struct{}, 10)
		s := r.start(unwatched, func(o *ship.Options) {
			o.Touch = func(context.Context) error { touched <- struct{}{}; return nil }
		})
		time.Sleep(time.Second)
		future := time.Now().AddDate(100, 0, 0) // later than the generated writes, whichever clock dates them
		_, err := snapshot.Backup(t.Context(), snapshot.BackupOptions{
			Dir: r.swarm.Dir, ScratchDir: r.options.StateDir, Mode: snapshot.Hot, Store: r.dir, Recipients: r.options.Recipients, Signer: r.options.Signer,
			Identify: func(_ context.Context, _ *snapshot.VerifiedDir, m *snapshot.Manifest) error {
				m.Timeline = &snapshot.Timeline{ID: "rehearse", Recovery: "rehearse", Parent: snapshot.InitialTimeline, Cause: "all-lost", Started: future, Follows: future}
				return nil
			},
		})
		require.NoError(t, err)
		time.Sleep(afterAudit)
		if c := s.first().Conflict; c == nil || c.Timeline != "rehearse" || c.Own != snapshot.InitialTimeline || !c.Displaces || len(touched) == 0 {
			t.Errorf("the conflict is %+v, after %d writes", c, len(touched))
		}
	})
}
