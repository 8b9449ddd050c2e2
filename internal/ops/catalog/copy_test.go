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
	"github.com/swarmdr/swarmdr/internal/store/kit"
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

func TestCopySignsOnlyWithATrustedKey(t *testing.T) {
	endorsed, revoked := []kit.Kind{kit.Endorsement}, []kit.Kind{kit.Endorsement, kit.Revocation}
	for name, test := range map[string]struct {
		hasKit, knowsAnchor bool
		aboutHost           []kit.Kind
		want                error
	}{
		"a swarm without a kit":                 {},
		"a manager that only the target trusts": {true, true, endorsed, nil},
		"a revoked manager":                     {true, true, revoked, errUntrustedHost},
		"a worker":                              {true, true, nil, errUntrustedHost},
		"a host that has not seen the kit":      {true, false, nil, errUntrustedHost},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, to := t.Context(), file.New(t.TempDir())
			anchor, verifier, err := snapshot.GenerateSigner("kit")
			require.NoError(t, err)
			cfg := config.Config{StateDir: t.TempDir()}
			if test.knowsAnchor {
				cfg.Kit.Anchor = verifier
			}
			c := &Catalog{host: host.New(cfg, host.Options{})}
			own, err := c.host.OwnSigner()
			require.NoError(t, err)
			ledger, err := kit.Read(ctx, to, "cluster", verifier)
			require.NoError(t, err)
			put := func(kind kit.Kind, subject string) {
				record, err := kit.Author{Cluster: "cluster", Key: anchor}.Sign(kind, subject, nil)
				require.NoError(t, err)
				require.NoError(t, ledger.Put(ctx, to, record))
			}
			if test.hasKit {
				put(kit.Drill, "ok")
			}
			for _, kind := range test.aboutHost {
				put(kind, own)
			}
			if _, err := c.trustedSigner(ctx, to, "cluster"); !errors.Is(err, test.want) {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
}
