package node

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestAwaitPostgres(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		setStatus := func(status string) {
			require.WriteFile(t, dir+"/"+pidFile, "1\n/data\n1700000000\n5432\n/run/postgresql\n*\n  5432001  1\n"+status+"\n")
		}
		require.WriteFile(t, dir+"/PG_VERSION", "17\n")
		setStatus("starting")
		var root source
		root.path = dir
		root.databases = map[string]bool{dir: true}
		w := &backup{worker: &worker{step: func(string, ...any) {}}}
		if _, err := w.awaitPostgres(t.Context(), []source{root}); !errors.Is(err, errStarting) {
			t.Errorf("a server that never starts gives %v", err)
		}
		w.step = func(string, ...any) { setStatus("ready   ") }
		_, err := w.awaitPostgres(t.Context(), []source{root})
		require.NoError(t, err)
	})
}
