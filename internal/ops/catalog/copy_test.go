package catalog

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// prunedStore is a fake that lets a prune happen just before an object is read.
type prunedStore struct {
	snapshot.Store
	beforeGet func(name string)
}

func (s prunedStore) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	s.beforeGet(name)
	return s.Store.Get(ctx, name)
}

func TestCopyDuringPrune(t *testing.T) {
	for _, name := range []string{"latest snapshot", "all snapshot", "latest delta", "all delta", "all loss"} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			swarm := swarmgen.New(t, t.TempDir()+"/swarm", swarmgen.Options{})
			w := deltatest.New(t, swarm.Dir)
			base := w.Backup()
			swarm.Secrets("later", 2)
			small := w.Ship(base.Contents.Commit)
			ref, event, _ := strings.Cut(name, " ")
			prune := sync.OnceFunc(func() {
				if event == "delta" {
					merged := w.Batch(base.Contents.Commit)
					merged.Merged = true
					w.Put(w.Sealer(swarm.ClusterID()), merged)
					w.Remove(small)
					return
				}
				require.NoError(t, w.Store.Delete(ctx, base.Name.Archive()))
				if event == "snapshot" {
					require.NoError(t, w.Store.Delete(ctx, base.Name.Manifest()))
					base = w.Backup()
				}
			})
			c, err := Open(t.Context(), host.New(config.Config{StateDir: t.TempDir()}, host.Options{Stores: []string{w.Store.URL()}}))
			require.NoError(t, err)
			hasBegun := false
			c.store = prunedStore{c.store, func(object string) {
				hasBegun = hasBegun || object == base.Name.Archive()
				if isDue := event != "delta" || object == small.String(); hasBegun && isDue {
					prune()
				}
			}}
			to := file.New(t.TempDir())
			_, err = c.Copy(ctx, map[string][]string{"latest": {snapshot.Latest}}[ref], host.Latest{}, []string{to.URL()})
			if event == "loss" {
				if !errors.Is(err, snapshot.ErrNotExist) {
					t.Errorf("a lost archive gives the error %v", err)
				}
				return
			}
			require.NoError(t, err)
			require.NoError(t, snapshot.Check(ctx, to, base))
			if spans, err := delta.Spans(ctx, to, delta.LogOf(base)); err != nil || len(spans) != 1 || spans[0].Last != swarm.Index() {
				t.Errorf("the copy has the log %+v: %v", spans, err)
			}
		})
	}
}
