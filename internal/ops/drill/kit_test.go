package drill

import (
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
)

func TestKitOfOtherStoresFailsTheDrill(t *testing.T) {
	old, moved := "file://"+t.TempDir(), "file://"+t.TempDir()
	k, err := kit.New("c")
	require.NoError(t, err)
	k.Stores = []kit.Store{{URL: old}}
	text, err := k.Encode(nil)
	require.NoError(t, err)
	path := t.TempDir() + "/kit"
	require.WriteFile(t, path, string(text))

	for name, c := range map[string]struct {
		cluster, store string
		named          []string
		fails          bool
	}{
		"moved":       {"c", moved, nil, true},
		"not moved":   {"c", old + "/", nil, false},
		"named store": {"c", moved, []string{old}, false},
		"other swarm": {"d", moved, nil, false},
	} {
		cfg := config.Default()
		cfg.StateDir, cfg.Stores, cfg.Kit.Anchor = t.TempDir(), []config.Store{{URL: c.store}}, k.Verifier()
		local := host.New(cfg, host.Options{Stores: c.named})
		require.WriteFile(t, cfg.StateDir+"/cluster.json", `{"cluster_id": "`+c.cluster+`"}`)
		_, err := FromStore(t.Context(), local, Request{Keys: host.KitOptions{File: path}})
		if errors.Is(err, ErrOtherStores) != c.fails {
			t.Errorf("%s: %v", name, err)
		}
		if last, _ := Last(cfg.StateDir); c.fails && (last == nil || last.OK) {
			t.Errorf("%s: status gets the drill %+v", name, last)
		}
	}
}
